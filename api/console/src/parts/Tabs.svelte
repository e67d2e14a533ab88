<!-- The parts of a page. The chosen one stands in the URL, unless it is the first. -->
<script lang="ts">
  import { route, to } from '../site/route.svelte';
  import { capital } from '../site/words';

  interface Props {
    tabs: string[];
    chosen: string;
    /** The titles that differ from the word in the URL. */
    titles?: Record<string, string>;
  }

  const { tabs, chosen, titles }: Props = $props();
</script>

<nav aria-label="Parts of this page">
  {#each tabs as tab, at (tab)}
    <a class="tab" href={to(route.parts, { tab: at ? tab : '' })} aria-current={tab === chosen ? 'page' : undefined}>
      {titles?.[tab] ?? capital(tab)}
    </a>
  {/each}
</nav>

<style>
  nav {
    display: flex;
    flex-wrap: wrap;
    gap: 0 clamp(0.625rem, 2.8vw, 1.25rem);
    border-bottom: 1px solid var(--line);
  }
  a {
    margin-bottom: -1px;
    padding: 0.5rem 0;
  }
</style>
