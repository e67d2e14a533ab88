<!-- What is around every page of somebody who has signed in. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { link } from '../api/link.svelte';
  import * as later from '../later';
  import logo from '../logo.svg';
  import Dialog from '../parts/Dialog.svelte';
  import Notice from '../parts/Notice.svelte';
  import Status from '../parts/Status.svelte';
  import { live } from '../site/live.svelte';
  import { PAGES } from '../site/pages';
  import { shortcuts } from '../site/preferences.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import Account from './Account.svelte';
  import Connection from './Connection.svelte';
  import Menu from './Menu.svelte';
  import SectionMenu from './SectionMenu.svelte';
  import Site from './site/Site.svelte';

  const NOT_FETCHED = 'This page could not be fetched. Its node is away or was upgraded. Load the page again.';
  const hasRole = $derived(Boolean(session.permissions.outline));
  const pages = $derived(PAGES.filter((it) => !it.reads || session.may('read', it.reads, it.of)));
  const path = $derived(route.parts.join('/'));
  const isSite = $derived(path === '');
  let main = $state<HTMLElement>();
  let showsMenu = $state(false);
  let showsAccount = $state(false);
  let showsSearch = $state(false);
  let lastKey = '';

  onMount(() => live.follow());

  $effect.pre(() => {
    void path;
    showsMenu = false;
  });

  // A screen reader then begins to read the new page.
  $effect(() => {
    void path;
    main?.focus({ preventScroll: true });
    scrollTo(0, 0);
  });

  function onkeydown(event: KeyboardEvent) {
    const isFree = hasRole && !session.hasEnded && !event.defaultPrevented && !document.querySelector('dialog');
    if (event.key === 'k' && (event.ctrlKey || event.metaKey) && isFree) {
      event.preventDefault();
      showsSearch = true;
    }
    const isTyping = event
      .composedPath()
      .some(
        (it) =>
          it instanceof HTMLElement &&
          (it.isContentEditable || it.matches('input:not([type=checkbox]), textarea, select, dialog')),
      );
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey || shortcuts.value === 'off') return;
    const page = lastKey === 'g' && pages.find((it) => it.key === event.key);
    lastKey = page ? '' : event.key;
    if (page) route.leave(to(page.path));
    if (event.key === '?') showsAccount = true;
    if (event.key === '/' && isFree) {
      event.preventDefault();
      const field = document.getElementById('search');
      if (field) field.focus();
      else showsSearch = true;
    }
  }
</script>

<svelte:window {onkeydown} />

<header>
  <a class="skip" href="#main" onclick={(event) => (event.preventDefault(), main?.focus())}>Skip to the page</a>
  <span class="row name"><img src={logo} alt="" /><strong class="wide">Muster</strong></span>
  <Menu {pages} bind:isOpen={showsMenu} />
  {#if hasRole}
    <button
      class="search"
      aria-haspopup="dialog"
      aria-keyshortcuts="Control+K Meta+K"
      onclick={() => (showsSearch = true)}
    >
      <svg viewBox="0 0 16 16" aria-hidden="true"><circle cx="7" cy="7" r="4.5" /><path d="m10.5 10.5 4 4" /></svg>
      <span class="words">Search everything</span>
    </button>
  {/if}
  <span class="link" role="status" aria-label="Connection">
    {#if link.health === 'ready' && !live.trouble}
      <Status tone="good"><span class="muted words">Live via {link.name}</span></Status>
    {:else}
      <Status tone="late">Not live</Status>
    {/if}
  </span>
  <button class="quiet account" aria-haspopup="dialog" onclick={() => (showsAccount = true)}>
    <span class="clip">{session.account?.user}</span>
  </button>
</header>
<SectionMenu {pages} />

<!-- A tap beside the open menu closes it, and presses no button that it half covers. -->
<main id="main" class="stack" tabindex="-1" inert={showsMenu} bind:this={main}>
  <Connection />
  {#if !hasRole && path !== 'access'}
    <h1>No role</h1>
    <p>You have signed in, but no role gives you a permission here. Ask an administrator of this site for one.</p>
    <p><a href={to(['access'])}>Your password and tokens</a></p>
  {:else if isSite}
    <Site />
  {:else}
    {#await later.pages() then { default: Pages }}
      <Pages />
    {:catch}
      <Notice tone="failed" text={NOT_FETCHED} />
    {/await}
  {/if}
</main>

{#if showsSearch}
  {#await later.pages() then { Search }}
    <Search {pages} onclose={() => (showsSearch = false)} />
  {:catch}
    <Dialog title="Search" onclose={() => (showsSearch = false)}><Notice tone="failed" text={NOT_FETCHED} /></Dialog>
  {/await}
{/if}
{#if showsAccount}<Account pages={pages.filter((it) => it.key)} onclose={() => (showsAccount = false)} />{/if}

<style>
  header {
    position: relative;
    display: flex;
    align-items: center;
    gap: 0 1rem;
    padding: 0 var(--margin);
    border-bottom: 1px solid var(--line);
    background: var(--raised);
  }
  .name {
    flex: none;
    min-height: 2.75rem;
    margin-right: 0.5rem;
    font-size: 1rem;
  }
  img {
    width: 1.125rem;
  }
  .search {
    flex: none;
    color: var(--muted);
  }
  svg {
    width: 1rem;
    fill: none;
    stroke: currentColor;
    stroke-width: 1.5;
  }
  .link {
    flex: none;
    font-size: 0.8125rem;
  }
  .account {
    min-width: 2rem;
    max-width: 10rem;
  }
  .skip {
    position: absolute;
    top: -3rem;
    z-index: 2;
    padding: 0.5rem;
    background: var(--page);
  }
  .skip:focus {
    top: 0.25rem;
  }
  main {
    gap: 1rem;
    padding: 1.25rem var(--margin) 3rem;
    outline: none;
  }
  @media (max-width: 72rem) {
    header {
      gap: 0.5rem;
    }
    /* Only screen readers get these. */
    .words {
      position: absolute;
      width: 1px;
      height: 1px;
      overflow: hidden;
      clip-path: inset(50%);
      white-space: nowrap;
    }
  }
</style>
