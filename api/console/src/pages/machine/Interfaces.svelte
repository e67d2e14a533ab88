<!-- The interfaces of a machine, as `muster machines interfaces` shows them. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';

  const TYPES: Record<string, string> = { nic: 'NIC', bond: 'Bond', bridge: 'Bridge', vlan: 'VLAN' };

  const { name, on }: { name: string; on: () => string[] } = $props();
  const found = query(() => name && (() => read('/machines/{key}/interfaces', { $: name })), { on: () => on() });
</script>

<Loaded answer={found}>
  {#snippet children({ interfaces, primary_address: primary, warnings })}
    <section class="stack">
      <h2>Network interfaces</h2>
      {#each warnings as text, at (at)}<Notice tone="late" {text} />{/each}
      <Table label="Network interfaces" columns={['Name', 'Type', 'MAC', 'Members', 'Addresses']}>
        {#each interfaces as link, at (at)}
          <tr>
            <td class="mono nowrap">{link.name ?? ''}</td>
            <td>{TYPES[link.interface_type] ?? link.interface_type}</td>
            <td class="mono nowrap">{link.mac ?? ''}</td>
            <td class="mono">{link.members.join(', ')}</td>
            <td>
              {#each link.addresses as { address, source } (address)}
                <div>
                  <span class="mono">{address}</span>
                  <span class="muted">{source}{address === primary ? ', primary' : ''}</span>
                </div>
              {/each}
            </td>
          </tr>
        {/each}
      </Table>
    </section>
  {/snippet}
</Loaded>
