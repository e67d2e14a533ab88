<!-- What is around every page of somebody who has signed in. -->
<script lang="ts">
  import { onMount, tick } from 'svelte';
  import { link } from '../api/link.svelte';
  import * as later from '../later';
  import logo from '../logo.svg';
  import Notice from '../parts/Notice.svelte';
  import Status from '../parts/Status.svelte';
  import { live } from '../site/live.svelte';
  import { PAGES } from '../site/pages';
  import { shortcuts } from '../site/preferences.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import Account from './Account.svelte';
  import Connection from './Connection.svelte';
  import Site from './site/Site.svelte';

  const RIGHTS_MS = 30_000;
  const pages = PAGES.filter((it) => !it.reads || session.may('read', it.reads));
  const hasRights = Boolean(session.account?.rules.length);
  const path = $derived(route.parts.join('/'));
  const isSite = $derived(path === '');
  let main = $state<HTMLElement>();
  let showsAccount = $state(false);
  let lastKey = '';

  onMount(() => (hasRights ? live.follow() : undefined));
  onMount(() => {
    // A failure shows in the requests of the page.
    const timer = setInterval(() => void session.refresh().catch(() => {}), RIGHTS_MS);
    return () => clearInterval(timer);
  });

  // A screen reader then begins to read the new page.
  $effect(() => {
    void path;
    main?.focus({ preventScroll: true });
    scrollTo(0, 0);
  });

  async function onkeydown(event: KeyboardEvent) {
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
    if (event.key === '/') {
      event.preventDefault();
      if (!document.getElementById('search')) route.leave(to(['machines']));
      await later.pages().then(tick);
      document.getElementById('search')?.focus();
    }
  }
</script>

<svelte:window {onkeydown} />

<header>
  <a class="skip" href="#main" onclick={(event) => (event.preventDefault(), main?.focus())}>Skip to the page</a>
  <span class="row name"><img src={logo} alt="" /><strong>Muster</strong></span>
  <nav aria-label="Pages">
    {#each pages as page (page.name)}
      <a href={to(page.path)} aria-current={page.path[0] === route.parts[0] ? 'page' : undefined}>{page.name}</a>
    {/each}
  </nav>
  <span class="link" role="status" aria-label="Connection">
    {#if link.health === 'ready' && !live.trouble}
      <Status tone="good"><span class="muted">Live via {link.name}</span></Status>
    {:else}
      <Status tone="late">Not live</Status>
    {/if}
  </span>
  <button class="quiet" aria-haspopup="dialog" onclick={() => (showsAccount = true)}
    ><span class="clip">{session.account?.user}</span></button
  >
</header>

<main id="main" class="stack" tabindex="-1" bind:this={main}>
  <Connection />
  {#if !hasRights}
    <h1>No role</h1>
    <p>You have signed in, but no role gives you a right here. Ask an administrator of this site for one.</p>
  {:else if isSite}
    <Site />
  {:else}
    {#await later.pages() then { default: Pages }}
      <Pages />
    {:catch}
      <Notice
        tone="failed"
        text="This page could not be fetched. Its node is away or was upgraded. Load the page again."
      />
    {/await}
  {/if}
</main>

{#if showsAccount}<Account {pages} onclose={() => (showsAccount = false)} />{/if}

<style>
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 1rem;
    padding: 0 var(--margin);
    border-bottom: 1px solid var(--line);
    background: var(--raised);
  }
  .name {
    min-height: 2.75rem;
    margin-right: 0.5rem;
    font-size: 1rem;
  }
  img {
    width: 1.125rem;
  }
  nav {
    display: flex;
    gap: 0 1.25rem;
  }
  nav a {
    flex: none;
    padding: 0.75rem 0 0.625rem;
    border-bottom: 2px solid transparent;
    color: var(--muted);
    text-decoration: none;
  }
  nav a:hover {
    color: var(--text);
  }
  nav a[aria-current] {
    border-color: var(--busy);
    color: var(--text);
    font-weight: 600;
  }
  nav a:focus-visible {
    outline-offset: -2px;
  }
  .link {
    margin-left: auto;
    font-size: 0.8125rem;
  }
  header button {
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
  @media (max-width: 64rem) {
    nav {
      order: 1;
      flex-basis: 100%;
      flex-wrap: wrap;
    }
    nav a {
      padding: 0.375rem 0;
    }
  }
</style>
