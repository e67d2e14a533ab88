<!-- Compares a zone with its DNS server, on request: what is to be adopted from another DHCP server, and which rights the key lacks. -->
<script lang="ts">
  import { problemOf, read } from '../api/request';
  import type { Schema } from '../api/types';
  import DataTable from '../parts/DataTable.svelte';
  import Notice from '../parts/Notice.svelte';
  import type { Column } from '../parts/table';
  import { capital, count } from '../site/words';

  type Name = Schema['HandoverName'];

  const { zone }: { zone: string } = $props();
  let handover = $state.raw<Schema['NameHandover']>();
  let isReading = $state(false);
  let failure = $state('');
  const foreign = $derived(
    handover?.items.filter(({ state }) => state !== 'returnable' && state !== 'published') ?? [],
  );

  async function compare() {
    [isReading, failure, handover] = [true, '', undefined];
    try {
      handover = await read('/zones/{key}/handover', { $: zone });
    } catch (error) {
      failure = problemOf(error).detail;
    }
    isReading = false;
  }

  const columns: Column<Name>[] = [
    { id: 'name', title: 'Name', text: (it) => it.name },
    { id: 'state', title: 'State', text: (it) => capital(it.state) },
    { id: 'server', title: 'On the server', text: (it) => it.on_server.join(', '), isMono: true },
    { id: 'muster', title: 'In Muster', text: (it) => it.in_muster.join(', '), isMono: true },
  ];
</script>

<section class="stack" aria-labelledby="handover">
  <h2 id="handover">On the DNS server</h2>
  {#if failure}<Notice tone="late" text={failure} />{/if}
  <p class="row">
    <button disabled={isReading} onclick={compare}>{isReading ? 'Comparing…' : 'Compare with the server'}</button>
  </p>
  {#if handover}
    {#each handover.missing_rights as missing (`${missing.zone} ${missing.right}`)}
      {const action = $derived(missing.right === 'transfer' ? 'transfer' : `update ${missing.right} records in`)}
      <Notice tone="late" text={`The key may not ${action} ${missing.zone}.`} />
    {/each}
    <p>
      {handover.server} has {count(foreign.length, 'name')} that Muster did not make.
      {#if handover.adoptable}To take over the adoptable ones, set <code>adopt_names</code> in the zone.{/if}
    </p>
    {#if foreign.length}
      <DataTable id="handover" label="Names of others" items={foreign} key={(it) => it.name} {columns} />
    {/if}
  {/if}
</section>
