<!-- The names in a zone, and the hosts that have none. The API does not search these, so the page does. -->
<script lang="ts">
  import { getAbortSignal } from 'svelte';
  import { path, readAll } from '../api/request';
  import type { Schema } from '../api/types';
  import DataTable from '../parts/DataTable.svelte';
  import Empty from '../parts/Empty.svelte';
  import Heading from '../parts/Heading.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Notice from '../parts/Notice.svelte';
  import SearchField from '../parts/SearchField.svelte';
  import type { Column } from '../parts/table';
  import { isAddress } from '../site/filter';
  import { address6Of } from '../site/ipv6';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { firstOf } from '../site/search';
  import { session } from '../site/session.svelte';
  import { capital, number } from '../site/words';
  import NameHandover from './NameHandover.svelte';

  type Name = Schema['ZoneName'];

  /** Enough for all machines and reservations of a large site. Clients come last, and can be a million. */
  const PAGE = 25_000;
  const REST_MS = 10_000;
  const NEEDED = ['machines', 'reservations', 'leases'];
  const { name }: { name?: string } = $props();
  const zones = query(
    () => () =>
      readAll<Pick<Schema['Zone'], 'name' | 'update_servers'>>('/search/zones', { fields: 'name,update_servers' }),
    {
      on: ['zone'],
    },
  );
  const all = $derived(zones.value?.items.map((it) => it.name) ?? []);
  const zone = $derived(name ?? all[0] ?? '');
  const hasServer = $derived(zones.value?.items.some((it) => it.name === zone && it.update_servers?.length));
  const lacking = $derived(NEEDED.find((it) => !session.may('read', it)));
  let most = $state(PAGE);
  const names = query(
    () => {
      const [list, limit, signal] = [path`/zones/${zone}/names`, most, getAbortSignal()];
      return !lacking && zone && (() => firstOf<Name>(list, {}, limit, signal));
    },
    { on: ['zone', 'machine', 'reservation', 'lease', 'subnet6', 'step'], restMs: REST_MS, isCostly: true },
  );
  const words = $derived(route.query.q?.toLowerCase().match(/\S+/g) ?? []);

  function has(item: Name, word: string): boolean {
    const texts = [item.name ?? '', ...item.values, item.type, sourceOf(item), item.note ?? ''];
    if (isAddress(word)) return [...item.values, item.key].includes(word);
    const address6 = address6Of(word);
    if (address6) return item.values.some((value) => address6Of(value) === address6);
    return texts.some((it) => it.toLowerCase().includes(word));
  }

  const sourceOf = ({ source, key }: Name) => (source === 'record' ? 'Fixed record' : `${capital(source)} ${key}`);

  function linkOf({ source, key }: Name): string {
    switch (source) {
      case 'record':
        return to(['objects', 'zones', zone]);
      case 'node':
        return to([]);
      case 'machine':
        return to(['machines', key]);
      case 'reservation':
        return to(['objects', 'reservations', key]);
      case 'client':
        return to(['leases'], { q: key });
    }
  }

  const columns: Column<Name>[] = [
    { id: 'name', title: 'Name', text: (it) => it.name ?? '(none)', order: (it) => it.name },
    { id: 'type', title: 'Type', text: (it) => it.type, isWide: true },
    { id: 'values', title: 'Value', text: (it) => it.values.join(', '), isMono: true },
    { id: 'source', title: 'From', text: sourceOf, link: linkOf },
    { id: 'note', title: 'Note', text: (it) => it.note, isWide: true },
  ];
</script>

<Heading title="DNS names">
  {#snippet beside()}
    {#if all.length && !lacking}
      <select
        aria-label="Zone"
        value={zone}
        onchange={(event) => route.go(to(['names', event.currentTarget.value], route.query))}
      >
        {#each all as it (it)}<option value={it}>{it}</option>{/each}
      </select>
    {/if}
  {/snippet}
  {#if all.includes(zone)}<a href={to(['objects', 'zones', zone])}>Records and settings of {zone}</a>{/if}
</Heading>
<Loaded answer={zones}>
  {#if !all.length}
    <Empty
      text="There are no zones yet. A zone is a domain in which machines and clients get names."
      command="muster explain zone"
    >
      {#if session.offers('write', 'zones')}<a class="button primary" href={to(['objects', 'zones'], { new: 1 })}>
          Add a zone
        </a>{/if}
    </Empty>
  {:else if lacking}
    <Lacking verb="read" kind={lacking} />
  {:else}
    {#if hasServer && session.offers('admin', 'cluster')}
      {#key zone}<NameHandover {zone} />{/key}
    {/if}
    <Loaded answer={names}>
      {#snippet children({ items, isWhole })}
        {const found = $derived(items.filter((item) => words.every((word) => has(item, word))))}
        {#if !isWhole}
          <Notice tone="late">
            Only the first {number(items.length)} names are searched, sorted and exported here.
            <a href={to(['leases'], { q: route.query.q })}>Search all leases</a>
            <button onclick={() => (most += PAGE)}>Show more</button>
          </Notice>
        {/if}
        <DataTable
          id="names"
          label="DNS names"
          items={found}
          key={(it) => `${it.source} ${it.key} ${it.type}`}
          {columns}
        >
          <div class="row">
            <SearchField
              label="Search names"
              placeholder="Name or address"
              found={found.length}
              {isWhole}
              isSearching={false}
            />
          </div>
        </DataTable>
      {/snippet}
    </Loaded>
  {/if}
</Loaded>
