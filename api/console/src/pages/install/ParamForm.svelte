<!-- A form made from the schemas of the params, for some machines or for the whole site. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { read, readAll } from '../../api/request';
  import type { Fields, Schema } from '../../api/types';
  import { readOwn, setParams } from '../../change/machines';
  import { sparing } from '../../change/maintenance';
  import { propose } from '../../change/plan.svelte';
  import type { Fault } from '../../edit/faults';
  import FieldInput from '../../edit/FieldInput.svelte';
  import { textIn, type Field, type Texts } from '../../edit/form';
  import Mistakes from '../../edit/Mistakes.svelte';
  import { schemaOfParam } from '../../edit/params';
  import { changedFields, changedValues, paramField } from '../../edit/parts';
  import { SECRET } from '../../edit/secrets';
  import { tryOut } from '../../edit/try-out';
  import Loaded from '../../parts/Loaded.svelte';
  import Said from '../../parts/Said.svelte';
  import { query } from '../../site/query.svelte';
  import { route } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { count, line } from '../../site/words';
  import DiskPicker from './DiskPicker.svelte';
  import { namesOneThing, paramsOf } from './params';

  interface Props {
    names: string[];
    /** The params to show first, beside those that have a value. */
    needed: string[];
    /** With it, only the params of this OS are shown. */
    bootenv?: Schema['Bootenv'];
    isChanged?: boolean;
  }

  let { names, needed, bootenv, isChanged = $bindable() }: Props = $props();
  const first = $derived(names[0] ?? '');
  const declared = query(() => () => readAll<Schema['Param']>('/params'), { on: ['param', 'content'] });
  const values = query(() => () => read('/machines/{key}/params', { $: first }), {
    on: ['machine', 'profile', 'param'],
    keeps: true,
  });
  // `values` are those of the first machine only.
  const own = query(() => names.length > 1 && (() => readOwn(names, 'params')), { on: ['machine'], isCostly: true });
  const setByAny = $derived(new Set(own.value?.flatMap(({ params }) => Object.keys(params ?? {}))));
  const readsTemplates = $derived(Boolean(bootenv) && session.may('read', 'templates'));
  const templates = query(() => readsTemplates && (() => readAll<Schema['Template']>('/templates')), {
    on: ['template', 'content'],
  });
  const used = $derived(
    bootenv && templates.value && paramsOf(bootenv, templates.value.items, values.value?.items ?? []),
  );
  let showsAll = $state(false);
  let isUnfolded = $state(false);
  let texts = $state<Texts>({});
  let isForSite = $state(false);
  let faults = $state.raw<Fault[]>([]);

  const valueOf = (name: string) => values.value?.items.find((it) => it.name === name);
  const fields = $derived(
    (declared.value?.items ?? []).map((param) => {
      const value = valueOf(param.name)?.value;
      // Several machines may have different values.
      return paramField(param.name, schemaOfParam(param), names.length > 1 && value !== SECRET ? undefined : value);
    }),
  );
  const secure = $derived(fields.filter((it) => it.isSecret).map((it) => it.name));
  const changed = $derived(changedFields(fields, texts));
  // What somebody has typed stays in sight, because it would be saved.
  const shown = $derived(
    fields.filter((field) => showsAll || !used || used.has(field.name) || field.id in texts || changed.includes(field)),
  );
  const layout = $derived(fields.find((field) => field.name === 'install-layout'));
  const hasLayout = $derived([valueOf('install-storage')?.value ?? []].flat().length > 0);
  const isRaid = $derived(((layout && textIn(texts, layout)) || valueOf('install-layout')?.value) === 'raid1');
  /** The site's own templates often cannot do without the params that the site declares. */
  const isOwn = (name: string) =>
    used?.has(name) && declared.value?.items.some((param) => param.name === name && !param.owned_by);
  // A field does not move while somebody fills in the form.
  let shownFirst = $state.raw<string[]>([]);
  $effect(() => {
    const wanted = fields.map((it) => it.name).filter((it) => needed.includes(it) || valueOf(it) || isOwn(it));
    if (!changed.length && wanted.join() !== shownFirst.join()) shownFirst = wanted;
    isChanged = changed.length > 0;
  });
  onMount(() => route.guard(() => changed.length > 0));

  let form = $state<HTMLFormElement>();

  /** Whether the form has this param, and the first machine has no value for it. */
  export const lacks = (name: string) => shown.some((field) => field.name === name) && !valueOf(name);

  /** Leads to the field of a param. */
  export function focus(name: string) {
    const field = form?.querySelector(`[data-path="params.${name}"]`);
    field?.closest('details')?.setAttribute('open', '');
    field?.querySelector<HTMLElement>('input, textarea, select')?.focus();
  }

  function doubtsAbout([name, value]: [string, unknown]): string[] {
    const from = valueOf(name)?.from;
    const isShared = isForSite || names.length > 1;
    return [
      isShared && namesOneThing(name, value)
        ? `This \`${name}\` has an address or a serial number, and so fits only one machine.`
        : [],
      isForSite && from && /^(machine|profile(?! global$)) /.test(from)
        ? `${first} keeps the \`${name}\` that is set by ${from}.`
        : [],
    ].flat();
  }

  const forMachines = (values: Fields, hidden = secure) =>
    sparing(names, (others) => setParams(others, values, hidden));

  async function submit(event: Event) {
    event.preventDefault();
    const typed = changedValues(fields, texts);
    const kind = { one: isForSite ? 'profile' : 'machine', key: 'name' };
    // A value fits its param for all machines or for none.
    const planOf = ({ params = {} }: Fields) => setParams(isForSite ? undefined : [first], params as Fields, secure);
    const { faults: found, shown: told } = await tryOut(kind, { params: typed.values }, planOf, typed.faults);
    faults = found;
    if (faults.length) return;
    const withSecrets = Object.entries(told.params ?? {}).filter(([, value]) => line(value).includes(SECRET));
    const hidden = [...secure, ...withSecrets.map(([name]) => name)];
    propose({
      ...(isForSite ? setParams(undefined, typed.values, hidden) : forMachines(typed.values, hidden)),
      doubts: Object.entries(typed.values).flatMap(doubtsAbout),
      after: () => (texts = {}),
    });
  }
</script>

{#snippet inputs(list: Field[])}
  {#each list as field (field.name)}
    {const value = $derived(valueOf(field.name))}
    {const offersUnset = $derived(value?.from.startsWith('machine ') && (names.length > 1 || field.isSecret))}
    <FieldInput {field} bind:texts bind:faults>
      {#snippet note()}
        {#if value}
          {names.length > 1 ? `${first} has ${line(value.value).slice(0, 60)}` : 'Set'}
          <Said text=" by {value.from}." />
        {/if}
        {#if session.isWritable && (offersUnset || setByAny.has(field.name))}
          <button type="button" class="quiet" onclick={() => propose(forMachines({ [field.name]: undefined }))}>
            Unset…
          </button>
        {/if}
        {#if value && session.isWritable && field.isSecret}
          <button type="button" class="quiet" onclick={() => propose(forMachines({ [field.name]: '' }))}>
            Set it empty…
          </button>
        {/if}
      {/snippet}
    </FieldInput>
    {#if field.name === 'install-disk' && hasLayout}
      <p class="muted">A storage layout is set. This param counts only for a group of it that names no disks.</p>
    {:else if field.name === 'install-disk' && field.control === 'yaml'}
      <DiskPicker {names} {isRaid} text={textIn(texts, field)} onchange={(text) => (texts[field.id] = text)} />
    {/if}
  {/each}
{/snippet}

<Loaded answer={declared}>
  {const others = $derived(shown.filter((it) => !shownFirst.includes(it.name)))}
  <form class="stack" bind:this={form} onsubmit={submit}>
    {#if shownFirst.length}<div>{@render inputs(shown.filter((it) => shownFirst.includes(it.name)))}</div>{/if}
    {#if others.length}<details bind:open={isUnfolded}>
        <summary>{count(others.length, 'more param')}</summary>{@render inputs(others)}
      </details>{/if}
    {#if shown.length < fields.length}
      <p>
        <button type="button" class="quiet" onclick={() => (showsAll = isUnfolded = true)}>
          Show the site's other params
        </button>
      </p>
    {/if}
    {#if !fields.length}<p class="muted">The site declares no params.</p>{/if}
    <Mistakes {faults} {fields} />
    {#if changed.length}
      <div class="row save">
        <button class="primary" disabled={!session.offers('write', isForSite ? 'profiles' : 'machines')}>
          Save {count(changed.length, 'param')}…
        </button>
        {#if session.may('write', 'profiles', { name: 'global' })}
          <select aria-label="For whom" bind:value={isForSite}>
            <option value={false}>for {names.length > 1 ? `these ${count(names.length, 'machine')}` : first}</option>
            <option value={true}>for the whole site</option>
          </select>
        {/if}
        <button type="button" onclick={() => ([texts, faults] = [{}, []])}>Discard</button>
      </div>
    {/if}
  </form>
</Loaded>

<style>
  /* With all params shown, the form is longer than the window. */
  form:has(details[open]) .save {
    position: sticky;
    bottom: 0;
    padding: 0.5rem 0;
    background: var(--page);
  }
</style>
