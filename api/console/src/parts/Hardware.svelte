<!-- What a machine says that it is made of. All of it is untrusted text, and two parts may look the same. -->
<script lang="ts">
  import { dataOn, diskSize, factsOf, joined, type Hardware } from '../site/hardware';
  import { number } from '../site/words';
  import Notice from './Notice.svelte';
  import Table from './Table.svelte';

  const { hardware }: { hardware: Hardware } = $props();
  const { disks, cards, modules, driverless } = $derived(hardware);
  const tables = $derived([
    {
      label: 'Disks',
      columns: ['Name', 'Size', 'Model', 'Serial', 'WWN', 'Notes'],
      rows: disks.map((it, at) => [
        it.name,
        diskSize(it.size_mb),
        it.model,
        it.serial,
        it.wwn,
        joined([dataOn(hardware, at), it.rotational && 'spins', it.removable && 'removable']),
      ]),
    },
    {
      label: 'NICs',
      columns: ['Name', 'MAC', 'Mbit/s', 'Driver', 'Switch', 'Port'],
      rows: cards.map((it) => [it.name, it.mac, it.speed_mbps && number(it.speed_mbps), it.driver, it.switch, it.port]),
    },
    {
      label: 'Memory modules',
      columns: ['Slot', 'MiB', 'Model', 'Serial'],
      rows: modules.map((it) => [it.slot, it.size_mb && number(it.size_mb), it.model, it.serial]),
    },
  ]);
</script>

<dl>
  {#each factsOf(hardware) as [title, text] (title)}<dt>{title}</dt>
    <dd>{text}</dd>{/each}
</dl>
{#if driverless.length}
  <Notice tone="late">
    It may have more disks, behind storage controllers without a driver: {driverless.join(', ')}.
  </Notice>
{/if}
{#each tables.filter((it) => it.rows.length) as { label, columns, rows } (label)}
  <h3>{label}</h3>
  <Table {label} {columns}>
    {#each rows as cells, row (row)}
      <tr>
        {#each cells as text, at (at)}<td class="nowrap">{text || '–'}</td>{/each}
      </tr>
    {/each}
  </Table>
{/each}
