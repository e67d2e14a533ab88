<!-- The params of a machine, and where each comes from. -->
<script lang="ts">
  import { read } from '../../api/request';
  import { yaml } from '../../edit/yaml';
  import Loaded from '../../parts/Loaded.svelte';
  import Said from '../../parts/Said.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import ParamForm from '../install/ParamForm.svelte';

  const { name, on, canWrite }: { name: string; on: () => string[]; canWrite: boolean } = $props();
  const params = query(() => () => read('/machines/{key}/params', { $: name }), { on: () => on() });
  let isSetting = $state(false);
</script>

<Loaded answer={params}>
  {#snippet children({ items })}
    {#if items.length}
      <Table label="Params" columns={['Param', 'Value', 'From']}>
        {#each items as it (it.name)}
          <tr>
            <td class="nowrap">{it.name}</td>
            <td class="long">
              <div class="mono">{typeof it.value === 'string' ? it.value : yaml(it.value).trimEnd()}</div>
              {#if it.problem}<p class="failed"><Said text={it.problem} /></p>{/if}
            </td>
            <td class="nowrap"><Said text={it.from} /></td>
          </tr>
        {/each}
      </Table>
    {:else}
      <p class="muted">No param that you may read has a value for this machine.</p>
    {/if}
  {/snippet}
</Loaded>
{#if isSetting}
  <div class="stack narrow">
    <h2>Set params</h2>
    <ParamForm names={[name]} needed={[]} />
  </div>
{:else if canWrite}
  <p><button onclick={() => (isSetting = true)}>Set params…</button></p>
{/if}

<style>
  div.mono {
    white-space: pre-wrap;
  }
  td {
    vertical-align: baseline;
    padding-block: 0.375rem;
  }
</style>
