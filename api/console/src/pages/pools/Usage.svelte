<!-- How many machines of each pool are free. -->
<script lang="ts">
  import type { Schema } from '../../api/types';
  import ClaimDialog from '../../change/ClaimDialog.svelte';
  import Table from '../../parts/Table.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { number } from '../../site/words';

  const { pools }: { pools: Schema['PoolUsage'][] } = $props();
  let claimed = $state('');
</script>

<div>
  <Table
    label="Pools"
    columns={['Pool', 'Free', 'Claimed', 'Locked or busy', 'Being released', 'Release failed', '']}
    wide={['Locked or busy', 'Being released']}
  >
    {#each pools as { pool, free, held, busy, releasing, failed } (pool)}
      <tr>
        <td class="nowrap"><a href={to(['objects', 'pools', pool])}>{pool}</a></td>
        <td>{number(free)}</td>
        <td>{number(held)}</td>
        <td class="wide">{number(busy)}</td>
        <td class="wide">{number(releasing)}</td>
        <td>{number(failed)}</td>
        <td>
          {#if session.offers('claim', 'pools', { name: pool })}
            <button onclick={() => (claimed = pool)}>Claim…</button>
          {/if}
        </td>
      </tr>
    {/each}
  </Table>
</div>
{#if claimed}<ClaimDialog pool={claimed} onclose={() => (claimed = '')} />{/if}

<style>
  /* `Rows.svelte` needs little above its table. */
  div :global([role='group']) {
    max-height: 15rem;
  }
</style>
