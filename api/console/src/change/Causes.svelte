<!-- Why things are refused, and what may be a mistake. -->
<script lang="ts">
  import Notice from '../parts/Notice.svelte';
  import Said from '../parts/Said.svelte';
  import { count, some } from '../site/words';
  import type { Outcome } from './plan.svelte';
  import { causesOf } from './reasons';

  const SHOWN = 10;
  const { outcome }: { outcome: Outcome } = $props();
  const causes = $derived(causesOf(outcome.refused));
  const warnings = $derived([...new Set(outcome.warnings)]);
  const left = $derived(Math.max(causes.length - SHOWN, 0) + Math.max(warnings.length - SHOWN, 0));
</script>

{#each causes.slice(0, SHOWN) as [cause, keys] (cause)}
  <Notice tone="failed"><strong>{some(keys)}:</strong> <Said text={cause} /></Notice>
{/each}
{#each warnings.slice(0, SHOWN) as text (text)}<Notice tone="late" {text} />{/each}
{#if left}<p class="muted">And {count(left, 'more message')}.</p>{/if}
