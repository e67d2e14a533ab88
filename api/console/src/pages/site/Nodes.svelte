<script lang="ts">
  import type { Schema } from '../../api/types';
  import { confirmOff, drain, endDrain, replace } from '../../change/cluster';
  import { propose } from '../../change/plan.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { session } from '../../site/session.svelte';
  import { capital, count, duration, size } from '../../site/words';
  import { diskOf } from './facts';

  const {
    nodes,
    addresses = [],
    unconfirmed = [],
    diagnosis,
  }: {
    nodes: Schema['ClusterNode'][];
    addresses?: Schema['ServiceAddress'][];
    /** Removed nodes that may still serve reservations. */
    unconfirmed?: string[];
    diagnosis?: Schema['Diagnosis'];
  } = $props();
  const isAdmin = $derived(session.offers('admin', 'cluster'));
  // One node at a time is drained.
  const isOneDrained = $derived(nodes.some((it) => it.live && it.draining));

  /** Sites have an odd number of nodes. So with an even one, the newest has come to take the place of a dead one. */
  function successorOf(dead: Schema['ClusterNode']) {
    const newest = nodes.toSorted((one, other) => one.id - other.id).at(-1);
    return nodes.length % 2 === 0 && newest?.live && newest.id > dead.id ? newest.name : undefined;
  }
</script>

<Table
  label="Nodes"
  columns={['Node', 'Role', 'Address', 'Lag', ...(diagnosis ? ['Disk'] : []), 'Version', ...(isAdmin ? [''] : [])]}
  wide={['Address', 'Lag', 'Disk']}
>
  {#each nodes as node (node.id)}
    {const disk = $derived(diskOf(diagnosis, node.name))}
    {const successor = $derived(!node.live && successorOf(node))}
    {const roundTrips = $derived(Object.values(node.round_trips_ms ?? {}))}
    <tr>
      <td>
        <strong>{node.name}</strong>
        {#if node.witness}<div>witness</div>{/if}
        {#if node.room}<div>room {node.room}</div>{/if}
        {#each addresses.filter((it) => it.holders.includes(node.name)) as { address } (address)}
          <div>virtual IP <span class="mono">{address.split('/')[0]}</span></div>
        {/each}
      </td>
      <td>
        {#if !node.live}
          <Status tone="failed">Silent{node.last_contact_ms ? ` for ${duration(node.last_contact_ms)}` : ''}</Status>
        {:else if node.fault}
          <Status tone="failed">{capital(node.fault)}</Status>
        {:else if node.health_reason}
          <Status tone={node.health === 'catching_up' ? 'busy' : 'failed'}>Not healthy</Status>
          <div>{capital(node.health_reason)}</div>
        {:else}
          <Status tone={node.draining || node.role === 'learner' ? 'busy' : 'good'}>
            {node.draining ? 'Draining' : capital(node.role ?? '')}
          </Status>
        {/if}
      </td>
      <td class="mono wide">{node.address}</td>
      <td class="wide">
        {node.lag == null ? '–' : count(node.lag, 'entry', 'entries')}
        {#if node.sync_ms != null}<div class="nowrap">disk sync {node.sync_ms} ms</div>{/if}
        {#if roundTrips.length}<div class="nowrap">RTT {Math.max(...roundTrips)} ms</div>{/if}
      </td>
      {#if diagnosis}<td class="nowrap wide">{disk ? `${size(disk.free)} free` : '–'}</td>{/if}
      <td>{node.version}</td>
      {#if isAdmin}
        <td class="nowrap">
          {#if successor}
            <button class="quiet" onclick={() => propose(replace(node.name, successor))}>
              Replace by {successor}…
            </button>
          {:else if node.live && !node.fault && node.draining}
            <button class="quiet" onclick={() => propose(endDrain(node.name))}>End the drain…</button>
          {:else if node.live && !node.fault && !isOneDrained}
            <button class="quiet" onclick={() => propose(drain(node.name))}>Drain…</button>
          {/if}
        </td>
      {/if}
    </tr>
  {/each}
</Table>
{#each new Set(isAdmin ? unconfirmed : []) as name (name)}
  <p>
    The removed node <strong>{name}</strong> may still serve reservations.
    <button class="quiet" onclick={() => propose(confirmOff(name))}>Confirm that it is off…</button>
  </p>
{/each}
