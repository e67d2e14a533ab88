<!-- Asks which profile machines get or lose. -->
<script lang="ts">
  import { problemOf, readAll } from '../api/request';
  import type { Schema } from '../api/types';
  import Dialog from '../parts/Dialog.svelte';
  import Empty from '../parts/Empty.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Notice from '../parts/Notice.svelte';
  import { query } from '../site/query.svelte';
  import { to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { profiled, readProfiles } from './machines';
  import { sparing } from './maintenance';
  import { propose } from './plan.svelte';

  const { names, onclose }: { names: string[]; onclose: () => void } = $props();
  const known = query(() => () => readAll<Schema['Profile']>('/profiles'), { on: ['profile'] });
  // Every machine has `global`.
  const profiles = $derived(known.value?.items.filter((it) => it.name !== 'global') ?? []);
  let profile = $state('');
  let isGiven = $state(true);
  let failure = $state('');
  const about = $derived(profiles.find((it) => it.name === profile)?.description);

  async function review() {
    try {
      const stored = new Map((await readProfiles(names)).map((machine) => [machine.name, machine]));
      const storedOf = (name: string) => stored.get(name) ?? [];
      propose({ ...sparing(names, (others) => profiled(others.flatMap(storedOf), profile, isGiven)), after: onclose });
      failure = '';
    } catch (error) {
      failure = problemOf(error).detail;
    }
  }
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
  {#if failure}<Notice tone="failed" text={failure} />{/if}
  {#snippet buttons()}<button class="primary" disabled={!profile}>Review…</button>{/snippet}
</Dialog>
