<!-- Asks when a claim expires. What it proposes never ends the claim sooner. -->
<script lang="ts">
  import Ago from '../parts/Ago.svelte';
  import Dialog from '../parts/Dialog.svelte';
  import { time } from '../site/clock.svelte';
  import { exact } from '../site/words';
  import { extend, HOUR_SECS } from './claims';
  import { propose } from './plan.svelte';

  interface Props {
    pool: string;
    holder: string;
    expiresAt?: string | null;
    onclose: () => void;
  }

  const HOUR_MS = HOUR_SECS * 1000;
  const USUAL_HOURS = 24;

  const { pool, holder, expiresAt, onclose }: Props = $props();
  const hoursLeft = $derived(expiresAt ? Math.ceil((Date.parse(expiresAt) - Date.now()) / HOUR_MS) : 0);
  const proposed = $derived(Math.max(hoursLeft, USUAL_HOURS));
  /** None for a claim that never expires. */
  let hours = $derived(expiresAt ? proposed : null);
  const review = () => propose({ ...extend(pool, holder, hours ? hours * HOUR_SECS : undefined), after: onclose });
</script>

<Dialog title="Expiry of {holder}" {onclose} onsubmit={review}>
  <p>
    {#if expiresAt}The claim expires <Ago time={expiresAt} />, on {exact(expiresAt)}.{:else}The claim has no end.{/if}
  </p>
  <label class="field"><span>Hours from now</span><input type="number" min="1" bind:value={hours} /></label>
  <label class="choice">
    <input type="checkbox" bind:checked={() => hours === null, (isEndless) => (hours = isEndless ? null : proposed)} />
    Never expire
  </label>
  {#if hours && hours >= 1}<p class="muted">
      It then expires on {exact(time.now + hours * HOUR_MS)}, and its machines are released and erased.
    </p>{/if}
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
