<!-- Which machines lose an OS, which are new, and which are skipped and why. -->
<script lang="ts">
  import Names from '../parts/Names.svelte';
  import Said from '../parts/Said.svelte';
  import Status from '../parts/Status.svelte';
  import { groupBy } from '../site/words';
  import type { Effect } from './plan.svelte';

  /** Enough for a whole rack. */
  const LOSSES_SHOWN = 50;
  const LOOKS = [
    { effect: 'loses_os', tone: 'failed', word: 'Loses its OS' },
    { effect: 'new', tone: 'good', word: 'New' },
    { effect: 'skipped', tone: 'off', word: 'Skipped' },
  ] as const;

  const { effects = [] }: { effects?: Effect[] } = $props();
</script>

{#if effects.length}
  <ul class="list" aria-label="Plan">
    {#each LOOKS as { effect, tone, word } (effect)}
      {const affected = $derived(effects.filter((planned) => planned.effect === effect))}
      {#each groupBy(affected, (planned) => planned.detail) as [detail, alike] (detail)}
        <li>
          <Status {tone}>{word}:</Status>
          <Names
            names={alike.map((planned) => planned.machine)}
            most={effect === 'loses_os' ? LOSSES_SHOWN : undefined}
          />
          <span class="muted">· <Said text={detail} /></span>
        </li>
      {/each}
    {/each}
  </ul>
{/if}
