<!-- Shows the plan that a page has proposed, and then says that it is done. -->
<script lang="ts">
  import Status from '../parts/Status.svelte';
  import { route } from '../site/route.svelte';
  import { review } from './plan.svelte';
  import Review from './Review.svelte';

  const DONE_MS = 4000;
  const path = $derived(route.parts.join('/'));

  $effect(() => {
    if (!review.done) return;
    const timer = setTimeout(() => (review.done = undefined), DONE_MS);
    return () => clearTimeout(timer);
  });
  // A plan belongs to the page that has made it.
  $effect(() => {
    void path;
    return () => (review.plan = undefined);
  });
</script>

{#if review.plan}{#key review.plan}<Review plan={review.plan} />{/key}{/if}
<div role="status" class={{ done: review.done }} data-tone={review.done?.tone}>
  {#if review.done}<Status tone={review.done.tone}>{review.done.text}</Status>{/if}
</div>

<style>
  .done {
    position: fixed;
    right: 1rem;
    bottom: 1rem;
    z-index: 2;
    padding: 0.5rem 1rem;
    border-radius: 4px;
    background: var(--good-tint);
    box-shadow: 0 4px 16px #0004;
    pointer-events: none;
  }
  [data-tone='failed'] {
    background: var(--failed-tint);
  }
</style>
