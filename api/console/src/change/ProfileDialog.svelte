<!-- Asks which profile machines get or lose. -->
<script lang="ts">
  import { readAll } from '../api/request';
  import type { Schema } from '../api/types';
  import Dialog from '../parts/Dialog.svelte';
  import Empty from '../parts/Empty.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import { query } from '../site/query.svelte';
  import { to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { profiled } from './machines';
  import { sparing } from './maintenance';
  import { propose } from './plan.svelte';

  const { names, onclose }: { names: string[]; onclose: () => void } = $props();
  const known = query(() => () => readAll<Schema['Profile']>('/profiles'), { on: ['profile'] });
  // Every machine has `global`.
  const profiles = $derived(known.value?.items.filter((it) => it.name !== 'global') ?? []);
  let profile = $state('');
  let isGiven = $state(true);
  const about = $derived(profiles.find((it) => it.name === profile)?.description);

  const review = () => propose({ ...sparing(names, (others) => profiled(others, profile, isGiven)), after: onclose });
</script>

<Dialog title="Give or take a profile" {onclose} onsubmit={review}>
  <Loaded answer={known}>
    {#if profiles.length}
      <label class="field">
        <span>Profile</span>
        <select bind:value={profile} required>
          <option value="" disabled>Choose one</option>
          {#each profiles as { name } (name)}<option>{name}</option>{/each}
        </select>
      </label>
      {#if about}<p class="muted">{about}</p>{/if}
      <div class="stack" role="radiogroup" aria-label="What to do">
        <label class="choice">
          <input type="radio" name="given" value={true} bind:group={isGiven} />
          <span>Give it <span class="muted">before other profiles, so that its params count</span></span>
        </label>
        <label class="choice">
          <input type="radio" name="given" value={false} bind:group={isGiven} /> Take it away
        </label>
      </div>
    {:else}
      <Empty text="There are no profiles yet. A profile has the params that several machines share.">
        {#if session.offers('write', 'profiles')}
          <a class="button" href={to(['objects', 'profiles'], { new: 1 })}>Add a profile</a>
        {/if}
      </Empty>
    {/if}
  </Loaded>
  {#snippet buttons()}<button class="primary" disabled={!profile}>Review…</button>{/snippet}
</Dialog>
