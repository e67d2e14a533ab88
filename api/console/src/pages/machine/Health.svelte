<!-- Hardware health, locator LED, event log and firmware versions. The BMC is asked only on request. -->
<script lang="ts">
  import { call, path, problemOf, read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Ago from '../../parts/Ago.svelte';
  import HealthState from '../../parts/HealthState.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Table from '../../parts/Table.svelte';
  import type { Health } from '../../site/health';
  import type { Machine } from '../../site/machine';
  import { query, type Answer } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';

  let {
    machine,
    storedHealth,
    health = $bindable(),
  }: { machine: Machine; storedHealth: Answer<Health>; health?: Health } = $props();
  const key = $derived(machine.name);
  const hasBmc = $derived(Boolean(machine.bmc) && !machine.bmc?.driver);
  const storedFirmware = query(() => hasBmc && key && (() => read('/machines/{key}/firmware', { $: key })), { on: [] });
  let firmware = $derived(storedFirmware.value);
  let log = $state<Schema['BmcEventLog']>();
  let progress = $state('');
  let failure = $state('');
  let isAsking = $state(false);

  /** `work` returns what to say when it is done. */
  async function ask(work: () => Promise<string>) {
    isAsking = true;
    failure = '';
    progress = 'Asking the BMC…';
    try {
      progress = await work();
    } catch (error) {
      progress = '';
      failure = problemOf(error).detail;
    }
    isAsking = false;
  }

  async function refresh() {
    health = await read('/machines/{key}/health', { $: key, fresh: true });
    firmware = await read('/machines/{key}/firmware', { $: key, fresh: true });
    return '';
  }

  async function readLog() {
    log = await read('/machines/{key}/bmc-events', { $: key });
    return '';
  }

  async function locate(lit: boolean) {
    const locator = await call<Schema['Locator']>({
      method: 'POST',
      path: path`/machines/${key}/locate`,
      body: { lit },
    });
    const duration = locator.off_after_secs ? ` for ${locator.off_after_secs} s` : '';
    return `The locator LED is ${lit ? 'on' : 'off'}${duration}.`;
  }
</script>

{#if !hasBmc}
  <p class="muted">No BMC configured.</p>
{:else}
  <div class="sections">
    <section class="stack">
      <h2>Health</h2>
      <Loaded answer={storedHealth}>
        {#if health?.problem}<Notice tone="late" text={health.problem} />{/if}
        <p>
          <HealthState level={health?.status} />
          {#if health?.since}<span class="muted">first seen <Ago time={health.since} /></span>{/if}
        </p>
        {#if health?.faults.length}<p>Faults: {health.faults.join(', ')}</p>{/if}
      </Loaded>
      <p class="row">
        <button disabled={isAsking} onclick={() => ask(refresh)}>Refresh from BMC</button>
        <button disabled={isAsking} onclick={() => ask(readLog)}>Read event log</button>
        {#if session.offers('power', 'machines', machine)}
          <button disabled={isAsking} onclick={() => ask(() => locate(true))}>Locator LED on</button>
          <button disabled={isAsking} onclick={() => ask(() => locate(false))}>Locator LED off</button>
        {/if}
        <span class="muted" role="status">{progress}</span>
      </p>
      {#if failure}<Notice tone="late" text={failure} />{/if}
    </section>
    {#if log}
      <section class="stack">
        <h2>Event log</h2>
        {#if log.problem}
          <Notice tone="late" text={log.problem} />
        {:else}
          <Table label="Event log" columns={['Time', 'Severity', 'Message']}>
            {#each [...log.events].reverse() as event (event)}
              <tr>
                <td><Ago time={event.at} /></td><td><HealthState level={event.severity} /></td><td>{event.message}</td>
              </tr>
            {:else}
              <tr><td colspan="3" class="muted">The log is empty.</td></tr>
            {/each}
          </Table>
        {/if}
      </section>
    {/if}
    <section class="stack">
      <h2>Firmware</h2>
      <Loaded answer={storedFirmware}>
        {#if firmware?.problem && firmware.problem !== health?.problem}<Notice
            tone="late"
            text={firmware.problem}
          />{/if}
        <Table label="Firmware" columns={['Component', 'Version', 'ID']}>
          {#each firmware?.components ?? [] as { id, name, version } (id)}
            <tr><td>{name}</td><td class="mono">{version}</td><td class="mono">{id}</td></tr>
          {:else}
            <tr><td colspan="3" class="muted">No versions have been read yet.</td></tr>
          {/each}
        </Table>
      </Loaded>
    </section>
  </div>
{/if}
