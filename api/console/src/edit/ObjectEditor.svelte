<!-- Creates or changes an object of any kind, in a form from its schema or as YAML. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import schemas from 'virtual:schemas';
  import { isMap } from '../api/fields';
  import { problemOf, readAll } from '../api/request';
  import type { Fields, Kind, Schema } from '../api/types';
  import { replacing } from '../change/machines';
  import { propose } from '../change/plan.svelte';
  import Notice from '../parts/Notice.svelte';
  import { pageOf } from '../site/pages';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { line } from '../site/words';
  import Editor from './Editor.svelte';
  import { findFaults, type Fault } from './faults';
  import FieldInput from './FieldInput.svelte';
  import type { Texts } from './form';
  import Mistakes from './Mistakes.svelte';
  import { DRY, fieldNames, save, usualFields, written } from './objects';
  import { offersFor } from './offers';
  import { schemaOfParams } from './params';
  import { changedFields, changedValues, shapedField } from './parts';
  import { labelOf } from './words';
  import { parse, yaml } from './yaml';

  /** A form with so few fields shows them all. So do the settings, where people look for what can be set. */
  const SHORT_FORM = 7;

  interface Props {
    kind: Kind;
    /** As it is now. Absent for a new one. */
    stored?: Fields;
    /** Whether the user may write it, and whether the cluster takes writes now. */
    mayWrite: boolean;
    canWrite: boolean;
  }

  const { kind, stored, mayWrite, canWrite }: Props = $props();
  const schema = $derived(schemas[kind.plural] ?? {});
  /** The version that is being edited. */
  let base = $state.raw(untrack(() => stored));
  let draft = $state.raw<Fields>(untrack(() => written(kind, stored ?? {})));
  // A link can fill in a new object, as the map does for a reservation.
  const given = untrack(() => (stored ? {} : { ...route.query }));
  let texts = $state<Texts>({ ...given });
  /** The YAML, while that is shown. */
  let source = $state<string>();
  let faults = $state.raw<Fault[]>([]);
  let isChecking = $state(false);
  /** Grows when the editor has to take its text anew. */
  let round = $state(0);

  const offers = offersFor(untrack(() => kind.plural));
  const declared = query(
    () => !!schema.properties?.params && session.may('read', 'params') && (() => readAll<Schema['Param']>('/params')),
    { on: ['param', 'content'] },
  );
  const params = $derived(declared.value?.items ?? []);

  function fieldNamed(name: string) {
    const own = schema.properties?.[name] ?? {};
    const field = shapedField(name, name === 'params' ? { ...own, ...schemaOfParams(params) } : own, draft[name]);
    return { ...field, isRequired: !base && schema.required?.includes(name) };
  }

  const text = (object: Fields) => (Object.keys(object).length ? yaml(object) : '');
  const isSettings = $derived(kind.plural === 'settings');
  // The settings have only one name, so it is no field of their form.
  const fields = $derived(
    fieldNames(kind)
      .filter((it) => !isSettings || it !== kind.key)
      .map(fieldNamed),
  );
  const usual = $derived(
    fields.length <= SHORT_FORM || isSettings
      ? fieldNames(kind)
      : [...(schema.required ?? []), ...usualFields(kind.plural), ...Object.keys({ ...draft, ...given })],
  );
  const isChanged = $derived(
    changedFields(fields, texts).length > 0 || (source ?? text(draft)) !== text(written(kind, base ?? {})),
  );
  const isOutdated = $derived(stored?.revision !== base?.revision);

  const theirs = $derived(Object.keys(replacing(written(kind, base ?? {}), written(kind, stored ?? {})) as Fields));

  const unreadable = $derived(faults.find((it) => !it.path)?.text ?? '');

  onMount(() => route.guard(() => isChanged));
  $effect(() => {
    if (isOutdated && !isChanged) untrack(() => begin(stored));
  });

  function begin(version?: Fields) {
    [base, draft, texts, faults] = [version, written(kind, version ?? {}), {}, []];
    if (source !== undefined) source = text(draft);
    round++;
  }

  /** What was typed, and what of it cannot be read. No object if nothing can. */
  function collect(): { object?: Fields; faults: Fault[] } {
    if (source === undefined) {
      const { values, faults } = changedValues(fields, texts);
      const given = Object.entries({ ...draft, ...values }).filter(([, value]) => value !== undefined);
      return { object: Object.fromEntries(given), faults };
    }
    try {
      const properties = { ...schema.properties, params: schemaOfParams(params) };
      const object = parse(source, { properties }) ?? {};
      if (!isMap(object)) throw new Error('Write one object, as lines of `field: value`.');
      return { object, faults: [] };
    } catch (error) {
      return { faults: [{ path: '', text: problemOf(error).detail }] };
    }
  }

  function show(asYaml: boolean) {
    const { object, faults: unread } = collect();
    const unknown = Object.keys(object ?? {}).filter((it) => !(it in (schema.properties ?? {})));
    faults = [...unread, ...unknown.map((path) => ({ path, text: `A ${kind.one} has no such field.` }))];
    if (object && !faults.length) [draft, texts, source] = [object, {}, asYaml ? text(object) : undefined];
  }

  async function submit(event: Event) {
    event.preventDefault();
    if (isChecking) return;
    const { object, faults: unread } = collect();
    const secure = params.filter((it) => it.secure).map((it) => it.name);
    const planOf = (fields: Fields) => save(kind, fields, base, secure);
    isChecking = true;
    faults = object ? await findFaults(object, (tried) => planOf(tried).run(DRY), unread) : unread;
    isChecking = false;
    if (!object || faults.length) return;
    const after = () => {
      begin(base);
      if (!base) route.go(to(pageOf(kind.plural, line(object[kind.key]))));
    };
    propose({ ...planOf(object), after });
  }
</script>

{#snippet inputs(areUsual: boolean)}
  {#each fields.filter((it) => usual.includes(it.name) === areUsual) as field (field.name)}
    <FieldInput {field} bind:texts bind:faults {offers} isReadOnly={!mayWrite || (!!base && field.name === kind.key)} />
  {/each}
{/snippet}

<form class="stack narrow" onsubmit={submit} aria-busy={isChecking || undefined}>
  <div class="row" role="group" aria-label="View">
    <button
      type="button"
      class="chip"
      aria-pressed={source === undefined}
      onclick={() => source === undefined || show(false)}
    >
      Form
    </button>
    <button
      type="button"
      class="chip"
      aria-pressed={source !== undefined}
      onclick={() => source !== undefined || show(true)}
    >
      YAML
    </button>
  </div>
  {#if source === undefined}
    <div>{@render inputs(true)}</div>
    {#if mayWrite && fields.some((it) => !usual.includes(it.name))}
      <details><summary>More fields</summary>{@render inputs(false)}</details>
    {/if}
  {:else}
    {#key round}
      <Editor
        label="The {kind.one} as YAML"
        {schema}
        bind:text={source}
        isReadOnly={!mayWrite}
        mistake={{ detail: unreadable, line: Number(/line (\d+)/.exec(unreadable)?.[1]) }}
      />
    {/key}
  {/if}
  <Mistakes {faults} fields={source === undefined ? fields : []} />
  {#if isOutdated && isChanged}
    <div {@attach (it) => it.scrollIntoView({ block: 'nearest' })}>
      <Notice tone="late">
        Somebody has changed {theirs.length ? theirs.map(labelOf).join(', ') : `this ${kind.one}`} since you began.
        <button type="button" class="quiet" onclick={() => begin(stored)}>Take their version</button>
        <button type="button" class="quiet" onclick={() => (base = { ...base, revision: stored?.revision })}>
          Put my changes on top
        </button>
      </Notice>
    </div>
  {/if}
  {#if mayWrite}
    <div class="row">
      <button class="primary" disabled={!canWrite || !isChanged || isOutdated}>Review…</button>
      {#if isChanged}<button type="button" onclick={() => begin(stored)}>Discard</button>{/if}
    </div>
  {/if}
</form>
