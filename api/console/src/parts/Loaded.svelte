<!-- Shows an answer. It tells apart what is not loaded yet, what cannot be read, and what is old. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import type { Answer } from '../site/query.svelte';
  import Ago from './Ago.svelte';
  import Notice from './Notice.svelte';
  import Said from './Said.svelte';

  const { answer, children }: { answer: Answer<T>; children: Snippet<[T]> } = $props();
</script>

{#if answer.value !== undefined}
  {#if answer.problem}
    <Notice tone="unknown">This was read <Ago time={answer.readAt} />. <Said text={answer.problem.detail} /></Notice>
  {/if}
  {@render children(answer.value)}
{:else if answer.problem}
  <Notice tone="late" text={answer.problem.detail} />
{:else}
  <p class="muted" aria-busy="true">Loading…</p>
{/if}
