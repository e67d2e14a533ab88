<!-- Shows where the former MACs and serials come from, and asks which to forget. -->
<script lang="ts">
  import { read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { propose } from '../../change/plan.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';
  import { number } from '../../site/words';
  import { forgetMarks } from './marks';

  const { onclose }: { onclose: () => void } = $props();
  const counts = query(() => () => read('/marks'), { on: ['machine'], isCostly: true });
  let machine = $state('');
  let removedBy = $state('');
  let resumesRules = $state(false);

  function review() {
    const selection = { machine: machine.trim(), removed_by: removedBy.trim() || null, resume_rules: resumesRules };
    propose({ ...forgetMarks(selection), after: onclose });
  }
</script>

{#snippet largest(label: string, column: string, rows: Schema['MarkCount'][])}
  {#if rows.length}
    <Table {label} columns={[column, 'MACs and serials']}>
      {#each rows as row (row.name)}
        <tr><td>{row.name}</td><td>{number(row.marks)}</td></tr>
      {/each}
    </Table>
  {/if}
{/snippet}

<Dialog title="Former MACs and serials" {onclose} onsubmit={review}>
  <p>
    Muster remembers the MACs and serials that machines used to have, so that no discovery rule installs such a machine.
  </p>
  <Loaded answer={counts}>
    {#snippet children({ total, machines, users })}
      <p>Remembered: {number(total)}</p>
      {@render largest('Machines with the most', 'Machine', machines)}
      {@render largest('Users who have removed the most', 'Removed by', users)}
    {/snippet}
  </Loaded>
  <h3>Forget some</h3>
  <label class="field">
    <span>Name that the machine had; a * at the end stands for any text</span>
    <input required placeholder="test-*" bind:value={machine} />
  </label>
  <label class="field">
    <span>Only those removed by this user</span>
    <input bind:value={removedBy} />
  </label>
  <label class="choice">
    <input type="checkbox" bind:checked={resumesRules} />
    Resume rules if the budget is full. They may then install machines that were deleted while it was full.
  </label>
  {#snippet buttons()}<button class="primary" disabled={!session.isWritable}>Review…</button>{/snippet}
</Dialog>
