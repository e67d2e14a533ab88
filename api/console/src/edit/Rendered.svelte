<!-- What a machine would get of a template. A node leaves the secrets out until the person asks, because it audits each read. -->
<script lang="ts">
  import { call, path, problemOf, type Refusal } from '../api/request';
  import type { Schema } from '../api/types';
  import Lacking from '../parts/Lacking.svelte';
  import Notice from '../parts/Notice.svelte';
  import { query } from '../site/query.svelte';
  import { session } from '../site/session.svelte';
  import { SECRET } from './secrets';

  type Problem = Refusal['problem'];

  interface Props {
    label: string;
    machine: string;
    template: string;
    bootenv?: string;
    /** A text to render in place of the stored one. */
    draft?: string;
    /** The errors that the page shows above. */
    above?: string[];
    on: () => string[];
    onproblem?: (problem?: Problem) => void;
  }

  const props: Props = $props();
  const { label, machine, template, bootenv, draft, above } = $derived(props);
  const may = $derived(session.may('render', 'machines', { name: machine }));
  const request = $derived({
    path: path`/machines/${machine}/render`,
    query: { template, bootenv },
    ...(draft === undefined ? {} : { method: 'POST', body: { contents: draft } satisfies Schema['DraftContents'] }),
  });
  const masked = query(
    () => {
      const hiding = { ...request, query: { ...request.query, hide_secrets: true } };
      return may && (() => call<string>(hiding));
    },
    { on: () => props.on(), keeps: true },
  );

  // Secrets are read once, and for one text. When that changes, they are hidden again.
  const subject = $derived({ request, text: masked.value });
  let revealed = $state.raw<{ subject: object; value?: string; problem?: Problem }>();
  const isRevealed = $derived(revealed?.subject === subject);
  const { value, problem } = $derived(revealed && isRevealed ? revealed : masked);

  $effect(() => {
    props.onproblem?.(problem);
    return () => props.onproblem?.();
  });

  async function reveal() {
    const asked = subject;
    try {
      revealed = { subject: asked, value: await call<string>(asked.request) };
    } catch (error) {
      revealed = { subject: asked, problem: problemOf(error) };
    }
  }
</script>

<Lacking verb="render" kind="machines" thing={{ name: machine }} />
{#if problem && above?.some((text) => problem.detail.includes(text))}
  <p class="muted">There is no preview, because of the error above.</p>
{:else if problem}
  <Notice tone="failed" text={problem.detail} />
{:else if value !== undefined}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (It scrolls.) -->
  <pre tabindex="0" role="group" aria-label={label}>{value || '(empty)'}</pre>
{:else if may}
  <p class="muted" aria-busy="true">Loading…</p>
{/if}
{#if (problem || value !== undefined) && session.may('secrets', 'machines', { name: machine })}
  <p class="row">
    <button onclick={isRevealed ? () => (revealed = undefined) : reveal}>{isRevealed ? 'Hide' : 'Show'} secrets</button>
    {#if !isRevealed}
      <span class="muted">Secrets are replaced by <code>{SECRET}</code>. The audit log records who shows them.</span>
    {/if}
  </p>
{/if}

<style>
  pre {
    max-height: 70vh;
    overflow: auto;
  }
</style>
