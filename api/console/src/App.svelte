<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import { link } from './api/link.svelte';
  import * as later from './later';
  import Frame from './pages/Frame.svelte';
  import SignIn from './pages/SignIn.svelte';
  import { theme } from './site/preferences.svelte';
  import { route } from './site/route.svelte';
  import { session } from './site/session.svelte';

  const IDLE_MS = 300;
  let isResuming = $state(true);

  onMount(async () => {
    const page = await session.resume();
    if (page) route.replace(page);
    isResuming = false;
    // A part that cannot be fetched says so when it is needed.
    setTimeout(() => void Promise.allSettled([later.pages(), later.reviews(), later.editor()]), IDLE_MS);
  });

  $effect(() => {
    void link.health;
    if (!isResuming) untrack(() => void session.tryAgain());
  });

  $effect(() => {
    document.documentElement.dataset.theme = theme.value;
  });
</script>

{#if !isResuming}
  {#if !session.account || session.hasEnded}<SignIn />{/if}
  {#if session.account}
    <div hidden={session.hasEnded}>
      {#key session.account.user}<Frame />{/key}
    </div>
  {/if}
{/if}
