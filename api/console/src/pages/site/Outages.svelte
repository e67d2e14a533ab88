<!-- Whether the site survives the loss of each room, and of any nodes that the user picks. -->
<script lang="ts">
  import { read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Loaded from '../../parts/Loaded.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { capital } from '../../site/words';

  const { nodes, rooms = [] }: { nodes: Schema['ClusterNode'][]; rooms?: Schema['Room'][] } = $props();

  const isPicked: Record<string, boolean> = $state({});
  const gone = $derived(nodes.flatMap(({ id, name }) => (isPicked[id] ? [name] : [])).join());
  const outage = query(
    () => {
      const names = gone;
      return names !== '' && (() => read('/cluster/outage', { nodes: names }));
    },
    { on: ['node'], everyMs: 2000 },
  );
</script>

{#snippet answer(problem?: string | null)}
  {#if problem}
    <Status tone="failed">The site does not survive it</Status>
    <div>{capital(problem)}</div>
  {:else}
    <Status tone="good">The site survives it</Status>
  {/if}
{/snippet}

{#if rooms.length}
  <Table label="Rooms" columns={['Room', 'Nodes', 'If it is lost']}>
    {#each rooms as room (room.name)}
      <tr>
        <td><strong>{room.name}</strong></td>
        <td>{room.nodes.join(', ')}</td>
        <td>{@render answer(room.problem)}</td>
      </tr>
    {/each}
  </Table>
{/if}
<details>
  <summary>What if nodes are gone?</summary>
  <div class="stack">
    <div class="row" role="group" aria-label="Nodes that are gone">
      {#each nodes as { id, name } (id)}
        <label class="choice"><input type="checkbox" bind:checked={isPicked[id]} /> {name}</label>
      {/each}
    </div>
    {#if gone}
      <Loaded answer={outage}>{#snippet children(it)}<div>{@render answer(it.problem)}</div>{/snippet}</Loaded>
    {/if}
  </div>
</details>
