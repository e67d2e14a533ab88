<script lang="ts">
  import { untrack } from 'svelte';
  import { link } from '../api/link.svelte';
  import { call, problemOf } from '../api/request';
  import type { Schema } from '../api/types';
  import logo from '../logo.svg';
  import Notice from '../parts/Notice.svelte';
  import { session } from '../site/session.svelte';
  import { some } from '../site/words';
  import OtherVersion from './OtherVersion.svelte';

  let user = $state(session.account?.user ?? '');
  let password = $state('');
  let failure = $state('');
  let isBusy = $state(false);
  let providers = $state<string[]>([]);

  $effect(() => {
    if (link.health !== 'ready') return;
    // A cluster without providers may refuse the list. Passwords work all the same.
    call<Schema['SignOnOffers']>({ path: '/sign-on', atRoot: true }).then(
      (offers) => (providers = offers.items.map((it) => it.name)),
      () => {},
    );
  });

  $effect(() => {
    if (link.health === 'waiting') untrack(() => void link.tryOthers());
  });

  async function attempt(signIn: () => Promise<void>) {
    [isBusy, failure] = [true, ''];
    await signIn().catch((error: unknown) => (failure = problemOf(error).detail));
    [isBusy, password] = [false, ''];
  }
</script>

<svelte:head><title>Sign in · Muster</title></svelte:head>

<main class="stack">
  <h1 class="row"><img src={logo} alt="" /> Sign in to Muster</h1>
  {#if link.health === 'waiting' && link.lacksQuorum}
    <Notice tone="failed">
      <strong>The cluster has no quorum, so nobody can sign in.</strong>
      Start the nodes that are down, or repair the network between them.
      {#if link.unreachable.length}Your browser does not reach {some(link.unreachable.map((it) => it.name))}.{/if}
    </Notice>
  {:else if link.health === 'otherVersion'}
    <OtherVersion />
  {:else if link.health !== 'ready'}
    <Notice tone="late" text="Nobody can sign in now: {link.why || 'no node answers'}." />
  {:else if failure}
    <Notice tone="failed" text={failure} />
  {/if}
  {#if session.notice && !failure}<Notice tone="late" text={session.notice} />{/if}
  {#each providers as provider (provider)}
    <button class="primary" disabled={isBusy} onclick={() => attempt(() => session.signOn(provider))}>
      Sign in with {provider}
    </button>
  {/each}
  <form
    class="stack"
    onsubmit={(event) => (event.preventDefault(), attempt(() => session.signIn(user.trim(), password)))}
  >
    <label class="field">
      <span>User</span>
      <input
        bind:value={user}
        {@attach (it) => it.focus()}
        required
        autocomplete="username"
        autocapitalize="off"
        spellcheck="false"
      />
    </label>
    <label class="field">
      <span>Password</span>
      <input bind:value={password} type="password" required autocomplete="current-password" />
    </label>
    <button class={{ primary: !providers.length }} disabled={isBusy}>Sign in</button>
  </form>
  <p class="muted">
    On a new site the user is <code>admin</code>. Its password is in the file <code class="nowrap">admin-password</code> in
    the data directory of the first node.
  </p>
</main>

<style>
  main {
    max-width: 23rem;
    margin: 14vh auto 2rem;
    padding: 0 1rem;
    gap: 1rem;
  }
  img {
    width: 1.5rem;
  }
  form button {
    margin-top: 0.25rem;
  }
</style>
