<!-- What is on the disks of a machine, and what the next install does with them, as `muster machines storage` shows it. -->
<script lang="ts">
  import { read, readAll } from '../../api/request';
  import Ago from '../../parts/Ago.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { binarySize } from '../../site/words';
  import Layout from './Layout.svelte';

  type SingleDisk = {
    serial: string;
    contents: string;
    bootenv: string | null;
    title?: string;
    since: string | null;
    kept: boolean;
  };

  const ACTIONS: Record<string, string> = {
    erase: 'Erased',
    keep: 'Kept, or formatted if it has no data',
    ignore: 'Untouched',
    unknown: 'Not known',
  };
  const CONTENTS: Record<string, string> = {
    os: 'OS',
    data: 'Data',
    erased: 'Erased',
    cleared: 'Cleared, but its data may still be readable',
    partly_written: 'May be partly written',
    unknown: 'May have data of an earlier install',
  };

  const { name, on, canWrite }: { name: string; on: () => string[]; canWrite: boolean } = $props();
  // Reading `name` itself would begin anew with each change of the machine, and close the dialog of the layout.
  const machine = $derived(name);
  const storage = query(() => machine && (() => read('/machines/{key}/storage', { $: machine })), { on: () => on() });
  // A search of its own, because a role may hide the field.
  const search = () =>
    readAll<{ disks?: SingleDisk[] }>('/search/machines', { where: `name=${JSON.stringify(name)}`, fields: 'disks' });
  const found = query(() => machine && search, { on: () => on() });
  const disks = $derived(found.value?.items[0]?.disks);
</script>

{#if disks?.length}
  <section class="stack">
    <h2>What is on the disks</h2>
    <Table label="Contents of the disks" columns={['Serial', 'Contents', 'Written by', 'Since']}>
      {#each disks as disk (disk.serial)}
        <tr>
          <td class="mono">{disk.serial}</td>
          <td>{CONTENTS[disk.contents] ?? disk.contents}{disk.kept ? ', kept' : ''}</td>
          <td>{disk.title ?? disk.bootenv ?? ''}</td>
          <td>
            {#if disk.since}<Ago time={disk.since} />{/if}
          </td>
        </tr>
      {/each}
    </Table>
  </section>
{/if}

<Loaded answer={storage}>
  {#snippet children({ devices, problems, notes, layout_param })}
    <section class="stack">
      <h2>Disks at the next install</h2>
      {#if layout_param}
        {const known = $derived(devices.filter((it) => it.depth === 0 && it.size_mib != null))}
        <Layout {name} param={layout_param} disks={known} {on} {canWrite} />
      {/if}
      {#each problems as problem, at (at)}<Notice tone="failed" text="An install would be refused: {problem}" />{/each}
      {#if devices.length}
        <Table
          label="Storage layout"
          columns={['Device', 'Type', 'Size', 'File system', 'Mount', 'Install', 'Disk']}
          wide={['Type', 'File system', 'Disk']}
        >
          {#each devices as device, at (at)}
            {const about = $derived(device.description ?? device.about ?? '')}
            <tr class={{ described: about }}>
              <td class="mono name">
                <span style:padding-left="{device.depth}rem">{device.depth ? '└ ' : ''}{device.name}</span>
              </td>
              <td class="wide">{device.device_type}</td>
              <td class="nowrap">{device.size_mib == null ? '?' : binarySize(device.size_mib)}</td>
              <td class="wide">{device.file_system ?? ''}</td>
              <td class="mono name">{device.mount ?? ''}</td>
              <td class={{ erased: device.action === 'erase' }}>
                {ACTIONS[device.action ?? ''] ?? device.action ?? ''}
              </td>
              <td class="long wide">{about}</td>
            </tr>
            {#if about}<tr class="about"><td class="long muted" colspan="4">{about}</td></tr>{/if}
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
  .name {
    white-space: nowrap;
  }
  .about {
    display: none;
  }
  /* A phone has no room for the last column, which tells the disks apart. So that gets a row of its own. */
  @media (max-width: 48rem) {
    .about {
      display: table-row;
    }
    .described td {
      border-bottom: 0;
    }
    .name {
      min-width: 5.5rem;
      white-space: normal;
      overflow-wrap: anywhere;
    }
  }
</style>
