<!-- The menu. Where it does not fit into one row, it folds into a button. -->
<script lang="ts">
  import { sectionAt, type Page } from '../site/pages';
  import { route, to } from '../site/route.svelte';

  let { pages, isOpen = $bindable() }: { pages: Page[]; isOpen: boolean } = $props();
  // A section leads to the first of its pages that this user may see.
  const firsts = $derived(pages.filter((page, at) => page.section !== pages[at - 1]?.section));
  const section = $derived(sectionAt(route.parts));
  let button = $state<HTMLElement>();

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== 'Escape' || !isOpen) return;
    isOpen = false;
    button?.focus();
  }

  function closeOutside({ target }: Event) {
    if (target instanceof Element && !button?.parentElement?.contains(target)) isOpen = false;
  }

  /** A wider window has no button that would close it. */
  function onresize() {
    if (!button?.offsetParent) isOpen = false;
  }
</script>

<svelte:window {onkeydown} {onresize} onclick={closeOutside} onfocusin={closeOutside} />

<nav aria-label="Pages">
  <button bind:this={button} aria-expanded={isOpen} onclick={() => (isOpen = !isOpen)}>Menu</button>
  <div class={{ open: isOpen }}>
    {#each firsts as page (page.section)}
      <a
        class="tab"
        href={to(page.path)}
        aria-current={page.section === section ? 'true' : undefined}
        onclick={() => (isOpen = false)}
      >
        {page.section}
      </a>
    {/each}
  </div>
</nav>

<style>
  nav {
    flex: none;
    margin-right: auto;
  }
  button {
    display: none;
  }
  div {
    display: flex;
    gap: 0 1.25rem;
  }
  a {
    padding: 0.75rem 0 0.625rem;
  }
  @media (max-width: 60rem) {
    button {
      display: inline-flex;
    }
    div {
      position: absolute;
      inset: 100% 0 auto;
      z-index: 3;
      display: none;
      border-block: 1px solid var(--line);
      background: var(--raised);
      box-shadow: 0 8px 16px #0003;
    }
    div.open {
      display: grid;
    }
    a {
      padding: 0.75rem var(--margin);
      border: 0;
    }
    a[aria-current] {
      background: var(--chosen);
    }
  }
</style>
