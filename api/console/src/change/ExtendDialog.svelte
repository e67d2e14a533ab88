<!-- Asks when a claim expires. -->
<script lang="ts">
  import Dialog from '../parts/Dialog.svelte';
  import { extend, HOUR_SECS } from './claims';
  import { propose } from './plan.svelte';

  const { pool, holder, onclose }: { pool: string; holder: string; onclose: () => void } = $props();
  let hours = $state(24);
  let isEndless = $state(false);
  const review = () => propose({ ...extend(pool, holder, isEndless ? undefined : hours * HOUR_SECS), after: onclose });
</script>

<Dialog title="Expiry of {holder}" {onclose} onsubmit={review}>
  <label class="field">
    <span>Hours from now</span>
    <input type="number" min="1" required disabled={isEndless} bind:value={hours} />
  </label>
  <label class="choice"><input type="checkbox" bind:checked={isEndless} /> Never expire</label>
  <p class="muted">When the claim expires, all of its machines are released and erased. An alert comes first.</p>
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
