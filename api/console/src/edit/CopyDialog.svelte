<!-- Copies an object under a new name. A template can take a system along, so that machines get the copy. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import kinds from 'virtual:kinds';
  import { readAll } from '../api/request';
  import type { Fields, Kind } from '../api/types';
  import { propose } from '../change/plan.svelte';
  import Dialog from '../parts/Dialog.svelte';
  import { pageOf } from '../site/pages';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { line } from '../site/words';
  import { copyOfSystem, nameInCopy, wayTo, type Bootenv, type Text } from './copy';
  import Entry from './Entry.svelte';
  import { findFaults, type Fault } from './faults';
  import Mistakes from './Mistakes.svelte';
  import { DRY, createAll, save, written } from './objects';

  const { kind, stored, onclose }: { kind: Kind; stored: Fields; onclose: () => void } = $props();
  const original = $derived(line(stored.name));
  const bootenvKind = kinds.find((it) => it.plural === 'bootenvs');
  const known = query(
    () =>
      kind.plural === 'templates' &&
      session.may('write', 'bootenvs') &&
      (() => Promise.all([readAll<Bootenv>('/bootenvs'), readAll<Text>('/templates')])),
  );
  const templates = $derived(known.value?.[1].items ?? []);
  const users = $derived(known.value?.[0].items.filter((it) => wayTo(original, it, templates).length) ?? []);
  let system = $state('');
  let name = $state(untrack(() => `my-${original}`));
  let faults = $state.raw<Fault[]>([]);

  async function review() {
    const bootenv = users.find((it) => it.name === system);
    const own = bootenv && bootenvKind && written(bootenvKind, bootenv);
    const chosen = name.trim();
    const copied = own && bootenvKind ? { kind: bootenvKind, fields: own } : { kind, fields: written(kind, stored) };
    const object = { ...copied.fields, name: chosen };
    faults = await findFaults(object, (tried) => save(copied.kind, tried).run(DRY));
    if (faults.length) return;
    const plan = bootenv
      ? createAll(
          `Copy ${original} with ${system}`,
          copyOfSystem(own as Bootenv, wayTo(original, bootenv, templates), chosen),
        )
      : save(kind, object);
    const page = pageOf(kind.plural, bootenv ? nameInCopy(chosen, original) : chosen);
    propose({ ...plan, after: () => (onclose(), route.go(to(page))) });
  }
</script>

<Dialog title="Copy {original}" {onclose} onsubmit={review}>
  {#if users.length}
    <label class="field">
      <span>Use it in</span>
      <select bind:value={system} onchange={(event) => (name = `my-${event.currentTarget.value || original}`)}>
        <option value="">No OS yet</option>
        {#each users as it (it.name)}<option value={it.name}>A copy of the OS {it.name}</option>{/each}
      </select>
    </label>
  {/if}
  <Entry label={system ? 'Name of the new OS' : 'Name of the copy'} path="name" bind:text={name} {faults} />
  <p class="muted">
    {system
      ? 'Machines get your version when you install the new OS on them.'
      : 'The copy is yours to change. What uses the original goes on using it.'}
  </p>
  <Mistakes {faults} fields={[{ path: 'name' }]} />
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
