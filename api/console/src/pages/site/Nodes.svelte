<script lang="ts">
  import type { Schema } from '../../api/types';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { capital, duration, number, size } from '../../site/words';
  import { diskOf } from './facts';

  const {
    nodes,
    addresses = [],
    diagnosis,
  }: {
    nodes: Schema['ClusterNode'][];
    addresses?: Schema['ServiceAddress'][];
    diagnosis?: Schema['Diagnosis'];
  } = $props();
</script>

<Table
  label="Nodes"
  columns={['Node', 'Role', 'Address', 'Lag', ...(diagnosis ? ['Disk'] : []), 'Version']}
  wide={['Address']}
>
  {#each nodes as node (node.id)}
    {@const disk = diskOf(diagnosis, node.name)}
    <tr>
      <td>
        <strong>{node.name}</strong>
        {#each addresses.filter((it) => it.holders.includes(node.name)) as { address } (address)}
          <div>holds <span class="mono">{address.split('/')[0]}</span></div>
        {/each}
      </td>
      <td>
        {#if !node.live}
          <Status tone="failed">Silent{node.last_contact_ms ? ` for ${duration(node.last_contact_ms)}` : ''}</Status>
        {:else if node.fault}
          <Status tone="failed">{capital(node.fault)}</Status>
        {:else}
          <Status tone={node.draining || node.role === 'learner' ? 'busy' : 'good'}
            >{node.draining ? 'Draining' : capital(node.role ?? '')}</Status
          >
        {/if}
      </td>
      <td class="mono wide">{node.address}</td>
      <td>{node.lag == null ? '–' : number(node.lag)}</td>
      {#if diagnosis}<td class="nowrap">{disk ? `${size(disk.free)} free` : '–'}</td>{/if}
      <td>{node.version}</td>
    </tr>
  {/each}
</Table>
