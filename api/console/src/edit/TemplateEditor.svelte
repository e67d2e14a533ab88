<!-- The text of a template, beside what a chosen machine would get of it. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import { read, type Refusal } from '../api/request';
  import type { Kind, Schema } from '../api/types';
  import { propose } from '../change/plan.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import Notice from '../parts/Notice.svelte';
  import { live } from '../site/live.svelte';
  import { query } from '../site/query.svelte';
  import { route } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import Editor from './Editor.svelte';
  import { save, written } from './objects';
  import Rendered from './Rendered.svelte';

  const TYPING_MS = 400;
  const {
    kind,
    stored,
    mayWrite,
    canWrite,
  }: { kind: Kind; stored: Schema['Template']; mayWrite: boolean; canWrite: boolean } = $props();
  const id = $props.id();
  let base = $state.raw(untrack(() => stored));
  let text = $state(untrack(() => stored.contents));
  let settled = $state(untrack(() => text));
  let round = $state(0);
  // The editor has line feeds only.
  const plain = (it: string) => it.replace(/\r\n?/g, '\n');
  const isChanged = $derived(plain(text) !== plain(base.contents));
  const isOutdated = $derived(stored.revision !== base.revision);
  const name = $derived(stored.name);
  const typed = $derived(route.query.machine?.trim() ?? '');
  const machine = $derived(live.machines?.find((it) => it.name === typed)?.name);
  const bootenv = $derived(route.query.bootenv ?? '');
  const bootenvs = query(() => session.may('read', 'bootenvs') && (() => read('/bootenvs')), { on: ['bootenv'] });

  onMount(() => route.guard(() => isChanged));
  $effect(() => {
    const typedText = text;
    const timer = setTimeout(() => (settled = typedText), TYPING_MS);
    return () => clearTimeout(timer);
  });
  $effect(() => {
    if (isOutdated && plain(text) === plain(stored.contents)) base = stored;
    else if (isOutdated && !isChanged) untrack(begin);
  });

  function begin() {
    [base, text] = [stored, stored.contents];
    round++;
  }

  const draft = $derived(plain(settled) === plain(stored.contents) ? undefined : settled);
  let problem = $state.raw<Refusal['problem']>();

  function review() {
    const contents = text;
    propose({ ...save(kind, { ...written(kind, base), contents }, base), after: () => (base = { ...base, contents }) });
  }
</script>

<div class="columns">
  <section class="stack">
    <div class="row">
      <h2 class="grow">Text</h2>
      {#if isChanged}<button onclick={begin}>Discard</button>{/if}
      {#if mayWrite}<button class="primary" disabled={!canWrite || !isChanged || isOutdated} onclick={review}>
          Review…
        </button>{/if}
    </div>
    {#if isOutdated && isChanged}
      <Notice tone="late">
        Somebody has changed this template since you began. Its history shows how.
        <button class="quiet" onclick={() => (base = stored)}>Replace their version with mine</button>
      </Notice>
    {/if}
    {#key round}
      <Editor
        label="Text of the template"
        bind:text
        isReadOnly={!mayWrite}
        mistake={(problem?.template ?? name) === name ? problem : undefined}
      />
    {/key}
  </section>
  <section class="stack">
    <div class="row">
      <h2 class="grow nowrap">Preview for</h2>
      <input
        aria-label="Machine"
        placeholder="Name of a machine"
        list={id}
        value={typed}
        autocomplete="off"
        oninput={(event) => route.replace(route.with({ machine: event.currentTarget.value }))}
      />
      <datalist {id}>
        {#each (live.machines ?? []).filter((it) => it.name.includes(typed)).slice(0, 20) as it (it.uuid)}<option
            value={it.name}
          ></option>{/each}
      </datalist>
      <select
        aria-label="Bootenv"
        value={bootenv}
        onchange={(event) => route.replace(route.with({ bootenv: event.currentTarget.value }))}
      >
        <option value="">With its own bootenv</option>
        {#each bootenvs.value?.items ?? [] as it (it.name)}<option value={it.name}>With {it.name}</option>{/each}
      </select>
    </div>
    {#if machine}
      {#key machine}
        <Rendered
          label="What {machine} would get"
          {machine}
          template={name}
          {bootenv}
          {draft}
          above={stored.problems}
          on={() => ['template', 'param', 'profile']}
          onproblem={(found) => (problem = found)}
        />
      {/key}
    {:else if session.may('render', 'machines')}
      <p class="muted">Type the name of a machine to see what it would get.</p>
    {:else}
      <Lacking verb="render" kind="machines" />
    {/if}
  </section>
</div>
