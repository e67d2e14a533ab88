<script lang="ts">
  import { time as clock } from '../site/clock.svelte';
  import { duration, exact } from '../site/words';

  const { time, isBare = false }: { time: string | number | null | undefined; isBare?: boolean } = $props();
  const at = $derived(time ? new Date(time) : undefined);
  const ms = $derived(clock.now - Number(at));
</script>

{#if at}
  <time class="nowrap" datetime={at.toISOString()} title={exact(Number(at))}>
    {isBare ? duration(ms) : ms < -5000 ? `in ${duration(-ms)}` : `${duration(ms)} ago`}
  </time>
{/if}
