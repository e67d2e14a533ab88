<!-- Which machines lose an OS or data, which are new, and which are skipped and why. -->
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
    { effect: 'loses_data', tone: 'failed', word: 'Loses data' },
    { effect: 'new', tone: 'good', word: 'New' },
    { effect: 'keeps_disks', tone: 'good', word: 'Keeps its disks' },
    { effect: 'skipped', tone: 'off', word: 'Skipped' },
  ] as const;

  const { effects = [] }: { effects?: Effect[] } = $props();

  const serialsOf = (alike: Effect[]) =>
    alike.flatMap(({ machine, erases }) =>
      (erases ?? []).map((serial) => (alike.length > 1 ? `${serial} of ${machine}` : serial)),
    );
</script>

{#if effects.length}
  <ul class="list" aria-label="Plan">
    {#each LOOKS as { effect, tone, word } (effect)}
      {const affected = $derived(effects.filter((planned) => planned.effect === effect))}
      {#each groupBy(affected, (planned) => planned.detail) as [detail, alike] (detail)}
        {const most = $derived(tone === 'failed' ? LOSSES_SHOWN : undefined)}
        {const serials = $derived(serialsOf(alike))}
        <li>
          <Status {tone}>{word}:</Status>
          <Names names={alike.map((planned) => planned.machine)} {most} />
          <span class="muted">· <Said text={detail} /></span>
          {#if serials.length}<span>· Erases <Names names={serials} {most} /></span>{/if}
        </li>
      {/each}
    {/each}
  </ul>
{/if}
