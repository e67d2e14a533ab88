<!-- Creates or changes an object of any kind, in a form from its schema or as YAML. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import schemas from 'virtual:schemas';
  import { problemOf, readAll } from '../api/request';
  import type { Fields, Kind } from '../api/types';
  import { replacing } from '../change/machines';
  import { propose } from '../change/plan.svelte';
  import Notice from '../parts/Notice.svelte';
  import { pageOf } from '../site/pages';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { line } from '../site/words';
  import Editor from './Editor.svelte';
  import FieldInput from './FieldInput.svelte';
  import { changedFields, changedValues, fieldOf } from './form';
  import { USUAL, fieldNames, save, written } from './objects';
  import { parse, yaml } from './yaml';

  /** A form with so few fields shows them all. */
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
  let texts = $state<Record<string, string | undefined>>({ ...given });
  /** The YAML, while that is shown. */
  let source = $state<string>();
  let mistake = $state('');
  /** Grows when the editor has to take its text anew. */
  let round = $state(0);

  const text = (object: Fields) => (Object.keys(object).length ? yaml(object) : '');
  const fields = $derived(fieldNames(kind).map((it) => fieldOf(it, schema.properties?.[it] ?? {}, draft[it])));
  const usual = $derived(
    fields.length <= SHORT_FORM
      ? fieldNames(kind)
      : [...(schema.required ?? []), ...USUAL, ...Object.keys({ ...draft, ...given })],
  );
  const isChanged = $derived(
    changedFields(fields, texts).length > 0 || (source ?? text(draft)) !== text(written(kind, base ?? {})),
  );
  const isOutdated = $derived(stored?.revision !== base?.revision);

  const theirs = $derived(Object.keys(replacing(written(kind, base ?? {}), written(kind, stored ?? {})) as Fields));

  const secure = query(
    () =>
      !!schema.properties?.params &&
      session.may('read', 'params') &&
      (() => readAll<{ name: string }>('/search/params', { where: 'secure', fields: 'name' })),
    { on: ['param'] },
  );

  onMount(() => route.guard(() => isChanged));
  $effect(() => {
    if (isOutdated && !isChanged) untrack(() => begin(stored));
  });

  function begin(version?: Fields) {
    [base, draft, texts, mistake] = [version, written(kind, version ?? {}), {}, ''];
    if (source !== undefined) source = text(draft);
    round++;
  }

  /** Takes what was typed, if it can be read. */
  function collect(): Fields | undefined {
    try {
      const typed = source === undefined ? { ...draft, ...changedValues(fields, texts) } : (parse(source) ?? {});
      if (typeof typed !== 'object' || Array.isArray(typed))
        throw new Error('Write one object, as lines of `field: value`.');
      mistake = '';
      return Object.fromEntries(Object.entries(typed).filter(([, value]) => value !== undefined));
    } catch (error) {
      mistake = problemOf(error).detail;
    }
  }

  function show(asYaml: boolean) {
    const typed = collect();
    const [unknown] = Object.keys(typed ?? {}).filter((it) => !(it in (schema.properties ?? {})));
    if (unknown) mistake = `A ${kind.one} has no field \`${unknown}\`.`;
    else if (typed) [draft, texts, source] = [typed, {}, asYaml ? text(typed) : undefined];
  }

  function submit(event: Event) {
    event.preventDefault();
    const typed = collect();
    if (!typed) return;
    const after = () => {
      begin(base);
      if (!base) route.go(to(pageOf(kind.plural, line(typed[kind.key]))));
    };
    propose({
      ...save(
        kind,
        typed,
        base,
        secure.value?.items.map((it) => it.name),
      ),
      after,
    });
  }
</script>

{#snippet inputs(areUsual: boolean)}
  {#each fields.filter((it) => usual.includes(it.name) === areUsual) as field (field.name)}
    <FieldInput
      {field}
      bind:texts
      isSecret={['secret', 'password'].includes(field.name)}
      isRequired={!base && schema.required?.includes(field.name)}
      isReadOnly={!mayWrite || (!!base && field.name === kind.key)}
    />
  {/each}
{/snippet}

<form class="stack narrow" onsubmit={submit}>
  <div class="row" role="group" aria-label="View">
    <button
      type="button"
      class="chip"
      aria-pressed={source === undefined}
      onclick={() => source === undefined || show(false)}>Form</button
    >
    <button
      type="button"
      class="chip"
      aria-pressed={source !== undefined}
      onclick={() => source !== undefined || show(true)}>YAML</button
    >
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
        mistake={{ detail: mistake, line: Number(/line (\d+)/.exec(mistake)?.[1]) }}
      />
    {/key}
  {/if}
  {#if mistake}<Notice tone="failed" text={mistake} />{/if}
  {#if isOutdated && isChanged}
    <div {@attach (it) => it.scrollIntoView({ block: 'nearest' })}>
      <Notice tone="late">
        Somebody has changed {theirs.length ? theirs.join(', ') : `this ${kind.one}`} since you began.
        <button type="button" class="quiet" onclick={() => begin(stored)}>Take their version</button>
        <button type="button" class="quiet" onclick={() => (base = { ...base, revision: stored?.revision })}
          >Put my changes on top</button
        >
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
