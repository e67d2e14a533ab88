<!-- The RAID volumes of a machine, which are read only on request. -->
<script lang="ts">
  import { problemOf, read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { applyRaid } from '../../change/firmware';
  import { propose } from '../../change/plan.svelte';
  import Notice from '../../parts/Notice.svelte';
  import type { Machine } from '../../site/machine';
  import { isSwitching } from '../../site/power';
  import { count } from '../../site/words';

  const { machine }: { machine: Machine } = $props();
  let raid = $state.raw<Schema['Raid']>();
  let isReading = $state(false);
  let failure = $state('');
  const changes = $derived(raid?.volumes.filter((volume) => volume.change !== 'keep') ?? []);
  const erases = $derived(changes.some((volume) => volume.erases));

  async function readVolumes() {
    [isReading, failure, raid] = [true, '', undefined];
    try {
      raid = await read('/machines/{key}/raid', { $: machine.uuid });
    } catch (error) {
      failure = problemOf(error).detail;
    }
    isReading = false;
  }

  const apply = () => propose({ ...applyRaid(machine.name, erases), after: () => (raid = undefined) });
</script>

<section class="stack" aria-labelledby="raid">
  <h2 id="raid">RAID</h2>
  {#if failure || raid?.problem}<Notice tone="late" text={failure || raid?.problem || ''} />{/if}
  <p class="row">
    <button disabled={isReading} onclick={readVolumes}>{isReading ? 'Reading…' : 'Read volumes'}</button>
    {#if changes.length && !machine.locked && !isSwitching(machine)}<button onclick={apply}>Apply volumes…</button>{/if}
  </p>
  {#if raid}
    <p>
      {#if raid.is_declared}
        {count(changes.length, 'difference')} from the param <code>raid-volumes</code>.
      {:else}
        The machine has no param <code>raid-volumes</code>.
      {/if}
    </p>
    <dl>
      {#each raid.volumes as { controller, name, level, drives, change }, place (place)}
        <dt class="mono">{name}</dt>
        <dd>
          {level} of {count(drives.length, 'drive')} on <span class="mono">{controller}</span>
          {#if change !== 'keep'}<strong>{change === 'create' ? 'missing' : 'not wanted'}</strong>{/if}
        </dd>
      {/each}
    </dl>
  {/if}
</section>
