<!-- What the next install does with the disks of a machine, as `muster machines storage` shows it. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { size } from '../../site/words';

  const ACTIONS: Record<string, string> = {
    erase: 'Erased',
    keep: 'Kept; formatted only if blank',
    ignore: 'Untouched',
    unknown: 'Not known',
  };
  const MEBIBYTE = 2 ** 20;

  const { name, on }: { name: string; on: () => string[] } = $props();
  const storage = query(() => name && (() => read('/machines/{key}/storage', { $: name })), { on: () => on() });
</script>

<Loaded answer={storage}>
  {#snippet children({ devices, problems, notes })}
    <section class="stack">
      <h2>Disks at the next install</h2>
      {#each problems as problem, at (at)}<Notice tone="failed" text="An install would be refused: {problem}" />{/each}
      {#if devices.length}
        <Table label="Storage layout" columns={['Device', 'Type', 'Size', 'File system', 'Mount', 'Install', 'Disk']}>
          {#each devices as device, at (at)}
            <tr>
              <td class="mono nowrap"
                ><span style:padding-left="{device.depth}rem">{device.depth ? '└ ' : ''}{device.name}</span></td
              >
              <td>{device.device_type}</td>
              <td class="nowrap">{device.size_mib == null ? '?' : size(device.size_mib * MEBIBYTE)}</td>
              <td>{device.file_system ?? ''}</td>
              <td class="mono">{device.mount ?? ''}</td>
              <td class:erased={device.action === 'erase'}>{ACTIONS[device.action ?? ''] ?? device.action ?? ''}</td>
              <td class="long">{device.about ?? ''}</td>
            </tr>
          {/each}
        </Table>
      {/if}
      {#each notes as note, at (at)}<p class="muted"><Said text={note} /></p>{/each}
    </section>
  {/snippet}
</Loaded>

<style>
  .erased {
    font-weight: 600;
  }
</style>
