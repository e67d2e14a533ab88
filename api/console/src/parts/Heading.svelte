<!-- The title of a page, with its buttons. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  interface Props {
    title: string;
    /** The page above: its name and its link. */
    above?: [string, string];
    beside?: Snippet;
    children?: Snippet;
  }

  const { title, above, beside, children }: Props = $props();
</script>

<svelte:head><title>{title} · Muster</title></svelte:head>

<div class="row">
  <div class="row title">
    {#if above}<a class="plain above" href={above[1]}>{above[0]}</a><span class="above muted" aria-hidden="true">
        /
      </span>{/if}
    <h1>{title}</h1>
    {@render beside?.()}
  </div>
  {#if children}<div class="row buttons">{@render children()}</div>{/if}
</div>

<style>
  .title {
    align-items: baseline;
    margin-right: auto;
    min-height: var(--control);
  }
  /* A menu opens to the left. */
  .buttons:has(:global(.menu)) {
    justify-content: end;
    margin-left: auto;
  }
  .above {
    font-size: 1.25rem;
    line-height: 1.75rem;
  }
  h1 {
    margin-right: 0.5rem;
  }
</style>
