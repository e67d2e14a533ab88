<!-- The fullest pools, and when they would run out at the pace of the last hour. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { count, duration, number } from '../../site/words';
  import type { Pool } from './facts';

  const SHOWN = 8;
  const FULL = 0.8;
  const HOUR_MS = 3600_000;

  const { pools }: { pools: Pool[] } = $props();
  const share = (it: Pool) => it.taken / it.pool;
  const fullest = $derived(pools.toSorted((one, other) => share(other) - share(one)).slice(0, SHOWN));

  async function paceOf({ name }: Pool) {
    const where = `subnet=${JSON.stringify(name)} and not free and bound_at>${new Date(Date.now() - HOUR_MS).toISOString()}`;
    return [name, (await read('/search/leases', { where, count: true, limit: 1 })).count ?? 0] as const;
  }

  const paces = query(
    () => {
      const full = fullest.filter((it) => share(it) >= FULL);
      return session.may('read', 'leases') && (async () => new Map(await Promise.all(full.map(paceOf))));
    },
    { keeps: true },
  );
</script>

<section class="stack">
  <h2>Address pools</h2>
  <Table label="Address pools" columns={['Subnet', 'Taken', 'Free']}>
    {#each fullest as it (it.name)}
      {const pace = $derived(paces.value?.get(it.name))}
      <tr>
        <td><a href={to(['addresses', it.name])}>{it.name}</a></td>
        <td class="nowrap">
          <span class={['bar', { late: share(it) >= FULL }]}><span style:width="{share(it) * 100}%"></span></span>
          {Math.floor(share(it) * 100)} %
        </td>
        <td class={{ late: share(it) >= FULL }}>
          {number(it.pool - it.taken)} of {number(it.pool)}{#if pace && it.taken < it.pool}, gone in about
            {duration(((it.pool - it.taken) / pace) * HOUR_MS)}{/if}
        </td>
      </tr>
    {/each}
  </Table>
  {#if pools.length > SHOWN}<p><a href={to(['addresses'])}>{count(pools.length - SHOWN, 'more subnet')}</a></p>{/if}
</section>

<style>
  .bar {
    display: inline-block;
    width: min(10rem, 22vw);
    height: 0.5rem;
    margin-right: 0.5rem;
    border-radius: 2px;
    background: var(--line);
  }
  .bar span {
    display: block;
    height: 100%;
    border-radius: 2px;
    background: var(--busy);
  }
  .bar.late span {
    background: var(--late);
  }
</style>
