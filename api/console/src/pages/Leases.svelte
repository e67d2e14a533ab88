<!-- The leases of all subnets. There can be a million, so a node searches and sorts them. -->
<script lang="ts">
  import type { Schema } from '../api/types';
  import DataTable from '../parts/DataTable.svelte';
  import Empty from '../parts/Empty.svelte';
  import Heading from '../parts/Heading.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import SearchField from '../parts/SearchField.svelte';
  import type { Column } from '../parts/table';
  import { LEASE_FIELDS } from '../site/conditions';
  import { route, to } from '../site/route.svelte';
  import { searched } from '../site/searched.svelte';
  import { session } from '../site/session.svelte';
  import { capital } from '../site/words';
  import { numberOf } from './addresses/map';

  type Lease = Schema['Lease'];

  /** Most leases have no events here, and a search may go through all of them. */
  const AGAIN_MS = 10_000;
  const STATES = ['bound', 'released', 'declined', 'expired'];
  const readsSubnets = $derived(session.may('read', 'subnets'));
  const columns: Column<Lease>[] = [
    {
      id: 'address',
      title: 'Address',
      text: (it) => it.address,
      order: (it) => numberOf(it.address),
      link: ({ address }) => (readsSubnets ? to(['addresses'], { address }) : undefined),
      isMono: true,
    },
    { id: 'hostname', title: 'Host name', text: (it) => it.hostname },
    { id: 'mac', title: 'MAC', text: (it) => it.mac, isMono: true },
    {
      id: 'machine',
      title: 'Machine',
      text: (it) => it.machine,
      link: (it) => (it.machine ? to(['machines', it.machine]) : undefined),
    },
    { id: 'subnet', title: 'Subnet', text: (it) => it.subnet, isWide: true },
    { id: 'state', title: 'State', text: (it) => capital(it.state ?? ''), isWide: true },
    { id: 'promised_until', title: 'Expires', text: (lease) => lease.promised_until, isTime: true, isWide: true },
    { id: 'bound_at', title: 'Began', text: (it) => it.bound_at, isTime: true, isExtra: true },
    { id: 'client_id', title: 'Client identifier', text: (it) => it.client_id, isMono: true, isExtra: true },
    { id: 'node', title: 'Node', text: (it) => it.node, isExtra: true },
  ];
  // Bookmarks may have the former name of the column.
  $effect.pre(() => {
    const { sort } = route.query;
    if (sort?.endsWith('expires_at')) route.replace(route.with({ sort: sort.replace('expires_at', 'promised_until') }));
  });
  const chosen = $derived(STATES.find((it) => it === route.query.state) ?? '');
  const list = searched<Lease>(
    () => ({
      plural: 'leases',
      fields: [...LEASE_FIELDS, 'machine'],
      also: chosen && `state=${chosen}`,
      sorts: columns.map((it) => it.id),
    }),
    { everyMs: AGAIN_MS, isCostly: true },
  );
</script>

<Heading title="Leases" />
<Loaded answer={list.answer}>
  {#snippet children({ items, isWhole })}
    {#if items.length || route.query.q || chosen || list.isSearching}
      <DataTable
        id="leases"
        label="Leases"
        {items}
        key={(it) => it.address}
        {columns}
        everything={isWhole ? undefined : list.everything}
      >
        <div class="row">
          <select
            aria-label="State"
            value={chosen}
            onchange={(event) => route.go(route.with({ state: event.currentTarget.value }))}
          >
            <option value="">Any state</option>
            {#each STATES as it (it)}<option value={it}>{capital(it)}</option>{/each}
          </select>
          <SearchField
            label="Search leases"
            placeholder="Address, network, MAC or name"
            found={items.length}
            {isWhole}
            isSearching={list.isSearching}
          />
        </div>
      </DataTable>
      {#if !isWhole}<p><button onclick={list.more}>Show more</button></p>{/if}
    {:else}
      <Empty text="There are no leases yet. A client gets one when it asks for an address in a subnet." />
    {/if}
  {/snippet}
</Loaded>
