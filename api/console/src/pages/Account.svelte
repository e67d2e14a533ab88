<!-- Who is signed in, the looks, and the keys. -->
<script lang="ts">
  import Ago from '../parts/Ago.svelte';
  import Dialog from '../parts/Dialog.svelte';
  import type { PAGES } from '../site/pages';
  import { shortcuts, theme } from '../site/preferences.svelte';
  import { to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';

  const { pages, onclose }: { pages: typeof PAGES; onclose: () => void } = $props();
  let isLeaving = $state(false);
</script>

<Dialog title="Signed in as {session.account?.user}" {onclose}>
  <p class="muted">
    Roles: {session.account?.roles.join(', ') || 'none'}. The session expires <Ago
      time={session.account?.token?.expires_at}
    />.
  </p>
  <p><a href={to(['access'])} onclick={onclose}>Your password and tokens</a></p>
  <div class="row">
    <label class="choice">
      Theme
      <select bind:value={theme.value}>
        <option value="system">Automatic</option>
        <option value="light">Light</option>
        <option value="dark">Dark</option>
      </select>
    </label>
    <label class="choice">
      Keys
      <select bind:value={shortcuts.value}><option value="on">On</option><option value="off">Off</option></select>
    </label>
  </div>
  <ul aria-label="Keys">
    <li><kbd>/</kbd> Search</li>
    <li><kbd>?</kbd> This window</li>
    {#each pages as page (page.name)}<li><kbd>g {page.key}</kbd> {page.name}</li>{/each}
  </ul>
  <p><a href="/docs" target="_blank">The API</a> · <a href="/assets/licences.txt" target="_blank">Licences</a></p>
  {#snippet buttons()}
    <button type="button" class="primary" disabled={isLeaving} onclick={() => ((isLeaving = true), session.signOut())}>
      Sign out
    </button>
  {/snippet}
</Dialog>

<style>
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(9rem, 1fr));
    gap: 0.375rem;
    padding: 0;
    list-style: none;
  }
  .row {
    gap: 0.5rem 1.5rem;
  }
</style>
