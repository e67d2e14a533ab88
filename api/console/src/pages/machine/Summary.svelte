<!-- What people ask first about a machine: its OS, address, hardware and health. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import HealthState from '../../parts/HealthState.svelte';
  import { joined, modelOf, summaryOf } from '../../site/hardware';
  import type { Health } from '../../site/health';
  import { installedOs, runningDiskless, type Machine } from '../../site/machine';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { searchInventory } from './inventory';

  const WITHOUT_OS: Record<string, string> = {
    partly_written: 'Not known: the disk may be partly written',
    erased: 'None: the disks are erased',
    cleared: 'None: the disks are cleared, but their data may still be readable',
  };

  const { machine, health, on }: { machine: Machine; health?: Health; on: () => string[] } = $props();
  const { name, disk } = $derived(machine);
  const since = $derived((runningDiskless(machine) ?? disk)?.since);
  const found = query(() => name && (() => searchInventory(name)), { on: () => on(), restMs: 2000 });
  const hardware = $derived(found.value?.items[0]?.hardware);
</script>

<section class="stack" aria-labelledby="summary">
  <h2 id="summary">Summary</h2>
  <dl>
    <dt>OS</dt>
    <dd>
      {installedOs(machine) ?? WITHOUT_OS[disk?.contents ?? ''] ?? 'None on record'}
      {#if since}<span class="muted">· <Ago time={since} /></span>{/if}
    </dd>
    {#if machine.address || !machine.addresses6?.length}
      <dt>Address</dt>
      <dd class="mono">
        {#if machine.address && session.may('read', 'subnets')}<a
            href={to(['addresses'], { address: machine.address })}
          >
            {machine.address}
          </a>{:else}{machine.address ?? '–'}{/if}
      </dd>
    {/if}
    {#if machine.addresses6?.length}
      <dt>IPv6 address</dt>
      <dd class="mono">
        {#each machine.addresses6 as address (address)}<p>{address}</p>{/each}
      </dd>
    {/if}

    <dt>Hardware</dt>
    <dd>
      {#if hardware}
        <a href={route.with({ tab: 'hardware' })}>{joined([modelOf(hardware), summaryOf(hardware)])}</a>
      {:else if found.value}
        <span class="muted">Not known until it boots the discovery image</span>
      {:else}
        <span class="muted">{found.problem?.detail ?? 'Loading…'}</span>
      {/if}
    </dd>
    {#if hardware?.serial}<dt>Serial</dt>
      <dd class="mono">{hardware.serial}</dd>{/if}
    <dt>Health</dt>
    <dd>
      {#if machine.bmc && !machine.bmc.driver}
        <HealthState level={health?.status} faults={health?.faults} />
      {:else}
        <span class="muted">Not known without a BMC</span>
      {/if}
    </dd>
  </dl>
</section>

<style>
  dl {
    align-items: baseline;
  }
</style>
