<!-- Creates or changes an object of any kind, in a form from its schema or as YAML. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import schemas from 'virtual:schemas';
  import { isMap } from '../api/fields';
  import { problemOf, readAll } from '../api/request';
  import type { Fields, Kind, Schema } from '../api/types';
  import { propose } from '../change/plan.svelte';
  import Notice from '../parts/Notice.svelte';
  import Said from '../parts/Said.svelte';
  import { pageOf } from '../site/pages';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { line, some } from '../site/words';
  import Editor from './Editor.svelte';
  import type { Fault } from './faults';
  import FieldInput from './FieldInput.svelte';
  import type { Texts } from './form';
  import Meanwhile from './Meanwhile.svelte';
  import { merge } from './merge';
  import Mistakes from './Mistakes.svelte';
  import { fieldNames, save, usualFields, written } from './objects';
  import { offersFor } from './offers';
  import { addedParams, schemaOfParams, withUnreadable } from './params';
  import { changedFields, changedValues, fieldsOf } from './parts';
  import { SECRET, masked, maskedAs, unmasked } from './secrets';
  import { tryOut } from './try-out';
  import { nounOf } from './words';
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
  const noun = $derived(nounOf(kind.one));
  const given = $derived(schemas[kind.plural] ?? {});
  /** The version that is being edited. */
  let base = $state.raw(untrack(() => stored));
  let draft = $state.raw<Fields>(untrack(() => written(kind, stored ?? {})));
  // A link can fill in a new object, as the map does for a reservation.
  const linked = untrack(() => (stored ? {} : { ...route.query }));
  let texts = $state<Texts>({ ...linked });
  /** The YAML, while that is shown. Its secrets stay in `draft`. */
  let source = $state<string>();
  let faults = $state.raw<Fault[]>([]);
  let isChecking = $state(false);
  /** Grows when the editor has to take its text anew. */
  let round = $state(0);

  const offers = offersFor(untrack(() => kind.plural));
  const declared = query(
    () => !!given.properties?.params && session.may('read', 'params') && (() => readAll<Schema['Param']>('/params')),
    { on: ['param', 'content'] },
  );
  /** The params that a dry run has shown with their values, and that are therefore no secrets. */
  let plainParams = $state.raw<string[]>([]);
  const schema = $derived.by(() => {
    const stored = [...Object.keys(base?.params ?? {}), ...plainParams];
    const added = [...addedParams(texts), ...Object.keys(draft.params ?? {})].filter((it) => !stored.includes(it));
    const isReadable = (name: string) => Boolean(declared.value) && session.may('read', 'params', { name });
    const params = given.properties?.params && {
      ...given.properties.params,
      ...schemaOfParams(withUnreadable(declared.value?.items ?? [], added, isReadable)),
    };
    return params ? { ...given, properties: { ...given.properties, params } } : given;
  });

  const text = (object: Fields) => (Object.keys(object).length ? yaml(masked(object, schema)) : '');
  const isSettings = $derived(kind.plural === 'settings');
  // The settings have only one name, so it is no field of their form.
  const names = $derived(fieldNames(kind).filter((it) => !isSettings || it !== kind.key));
  const fields = $derived.by(() => {
    // Answers leave these out, although they are stored.
    const unsaid = names.filter((it) => base && schema.properties?.[it]?.writeOnly).map((it) => [it, SECRET] as const);
    const required = base ? [] : schema.required;
    return fieldsOf(names, { ...schema, required }, { ...Object.fromEntries(unsaid), ...draft }, texts);
  });
  const usual = $derived(
    fields.length <= SHORT_FORM || isSettings
      ? fieldNames(kind)
      : [...(schema.required ?? []), ...usualFields(kind.plural), ...Object.keys({ ...draft, ...linked })],
  );
  const isChanged = $derived(
    changedFields(fields, texts).length > 0 ||
      yaml(draft) !== yaml(written(kind, base ?? {})) ||
      (source !== undefined && source !== text(draft)),
  );
  const isOutdated = $derived(stored?.revision !== base?.revision);
  const onTop = (mine: Fields) => merge(written(kind, base ?? {}), mine, written(kind, stored ?? {}));

  const unreadable = $derived(faults.find((it) => !it.path)?.text ?? '');

  onMount(() => route.guard(() => isChanged));
  $effect(() => {
    if (isOutdated && !isChanged) untrack(() => begin(stored));
  });

  function begin(version?: Fields, object = version) {
    [base, draft, texts, faults] = [version, written(kind, object ?? {}), {}, []];
    if (source !== undefined) source = text(draft);
    round++;
  }

  /** What was typed, and what of it cannot be read. No object if nothing can. */
  function collect(): { object?: Fields; faults: Fault[] } {
    if (source === undefined) {
      const { values, faults } = changedValues(fields, texts);
      const present = Object.entries({ ...draft, ...values }).filter(([, value]) => value !== undefined);
      return { object: Object.fromEntries(present), faults };
    }
    try {
      const object = unmasked(parse(source, schema) ?? {}, draft);
      if (!isMap(object)) throw new Error('Write one object, as lines of `field: value`.');
      return { object, faults: [] };
    } catch (error) {
      return { faults: [{ path: '', text: problemOf(error).detail }] };
    }
  }

  /** What was typed, if a form can hold all of it. Otherwise the faults say why not. */
  function whole(): Fields | undefined {
    const { object, faults: unread } = collect();
    const unknown = Object.keys(object ?? {}).filter((it) => !(it in (schema.properties ?? {})));
    faults = [...unread, ...unknown.map((path) => ({ path, text: `This ${noun} has no such field.` }))];
    return faults.length ? undefined : object;
  }

  function show(asYaml: boolean) {
    const object = whole();
    if (object) [draft, texts, source] = [object, {}, asYaml ? text(object) : undefined];
  }

  function putOnTop() {
    const mine = whole();
    if (mine) begin(stored, onTop(mine).merged);
  }

  async function submit(event: Event) {
    event.preventDefault();
    if (isChecking) return;
    const { object, faults: unread } = collect();
    if (!object) {
      faults = unread;
      return;
    }
    isChecking = true;
    const { faults: found, shown } = await tryOut(kind, object, (tried) => save(kind, tried, base), unread);
    [faults, isChecking] = [found, false];
    if (faults.length) return;
    plainParams = Object.entries(shown.params ?? {}).flatMap(([name, value]) => (value === SECRET ? [] : name));
    const after = () => {
      begin(base);
      if (!base) route.go(to(pageOf(kind.plural, line(object[kind.key]))));
    };
    propose({ ...save(kind, object, base, maskedAs(masked(object, schema), shown)), after });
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
        label="The {noun} as YAML"
        {schema}
        bind:text={source}
        isReadOnly={!mayWrite}
        mistake={{ detail: unreadable, line: Number(/line (\d+)/.exec(unreadable)?.[1]) }}
      />
    {/key}
    {#if mayWrite && source.includes(SECRET)}
      <p class="muted"><code>{SECRET}</code> keeps a secret that is stored, or that you have typed in the form.</p>
    {/if}
  {/if}
  <Mistakes {faults} fields={source === undefined ? fields : []} />
  {#if base && isOutdated && isChanged}
    {const clashes = $derived(onTop(collect().object ?? draft).clashes.map((it) => `\`${it}\``))}
    <div {@attach (it) => it.scrollIntoView({ block: 'nearest' })}>
      <Notice tone="late">
        <Meanwhile {kind} key={line(stored?.[kind.key])} since={Number(base.revision)} />
        {#if clashes.length}
          <p><Said text="You have changed {some(clashes)} too. There, your changes would replace theirs." /></p>
        {/if}
        <button type="button" class="quiet" onclick={() => begin(stored)}>Take their version</button>
        <button type="button" class="quiet" onclick={putOnTop}>Put my changes on top</button>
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
