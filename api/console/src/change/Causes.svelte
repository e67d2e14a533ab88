<!-- Why things are refused, and what may be a mistake. -->
<script lang="ts">
  import Names from '../parts/Names.svelte';
  import Notice from '../parts/Notice.svelte';
  import Said from '../parts/Said.svelte';
  import { count } from '../site/words';
  import type { Outcome } from './plan.svelte';
  import { causesOf } from './reasons';

  const SHOWN = 10;
  const { outcome }: { outcome: Outcome } = $props();
  const causes = $derived(causesOf(outcome.refused));
  const warnings = $derived([...new Set(outcome.warnings)]);
  let most = $state(SHOWN);
  const left = $derived(Math.max(causes.length - most, 0) + Math.max(warnings.length - most, 0));
</script>

{#each causes.slice(0, most) as { text, keys, alike }, at (at)}
  <Notice tone="failed">
    <Names names={keys} />: <Said {text} />
    {#if alike.length}<p>The same for <Names names={alike} /></p>{/if}
  </Notice>
{/each}
{#each warnings.slice(0, most) as text (text)}<Notice tone="late" {text} />{/each}
{#if left}<p>
    <button type="button" class="quiet" onclick={() => (most = Infinity)}>Show {count(left, 'more message')}</button>
  </p>{/if}
