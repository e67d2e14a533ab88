<!-- The pages of the present section, if it has several. They keep to one row, which scrolls on a phone. -->
<script lang="ts">
  import { pageAt, sectionAt, type Page } from '../site/pages';
  import { route, to } from '../site/route.svelte';

  const { pages }: { pages: Page[] } = $props();
  const own = $derived(pages.filter((it) => it.section === sectionAt(route.parts)));
  const present = $derived(pageAt(route.parts));

  function reveal(link: HTMLElement) {
    link.scrollIntoView({ block: 'nearest', inline: 'center' });
  }
</script>

{#if own.length > 1}
  <nav aria-label="Section">
    {#each own as page (page.name)}
      <a
        class="tab"
        href={to(page.path)}
        aria-current={page === present ? 'page' : undefined}
        {@attach page === present && reveal}
      >
        {page.name}
      </a>
    {/each}
  </nav>
{/if}

<style>
  nav {
    display: flex;
    gap: 1.25rem;
    padding: 0 var(--margin);
    overflow-x: auto;
    border-bottom: 1px solid var(--line);
  }
  a {
    flex: none;
    align-content: center;
    min-height: max(2.25rem, var(--control));
  }
</style>
