<!-- How a sheet was read, and what comes of each row. Nodes put no password into this. -->
<script lang="ts">
  import type { Schema } from '../../api/types';
  import { warningsOf } from '../../change/plan.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { to } from '../../site/route.svelte';
  import { capital, count, groupBy, number } from '../../site/words';
  import { changesOf } from './sheet';

  const PAGE = 200;
  /** The results, those first that a person should see. */
  const TONES = { skipped: 'late', deleted: 'late', changed: 'busy', created: 'good', unchanged: 'off' } as const;

  const { imported, isDone }: { imported: Schema['Imported']; isDone: boolean } = $props();
  const rank = ({ result }: Schema['ImportedRow']) => Object.keys(TONES).indexOf(result);
  const rows = $derived(imported.items.toSorted((one, other) => rank(one) - rank(other)));
  const wordOf = ({ result }: Schema['ImportedRow']) => (isDone || result === 'unchanged' ? result : `to be ${result}`);
  const counts = $derived(groupBy(rows, wordOf).map(([word, same]) => `${number(same.length)} ${word}`));
  const expected = $derived(rows.filter(({ kind, result }) => kind === 'expected' && result !== 'deleted').length);
  let most = $state(PAGE);
</script>

<section class="stack">
  <h2>How its columns were read</h2>
  <ul class="row" aria-label="Columns">
    {#each imported.columns as { header, meaning }, at (at)}
      <li class="chip">
        <span>
          {header || '(no header)'} →
          {#if meaning === 'ignore'}<span class="late">not read</span>{:else}<strong>{meaning}</strong>{/if}
        </span>
      </li>
    {/each}
  </ul>
  {#each warningsOf(imported) as text, at (at)}<Notice tone="late" {text} />{/each}
</section>
<section class="stack">
  <h2>{isDone ? 'What has changed' : 'What would change'}</h2>
  <p role="status">{counts.join(', ') || 'The spreadsheet has no rows.'}</p>
  {#if expected}
    <Notice tone="off">
      {count(expected, 'row')} with a serial and no MAC: until discovery finds such a machine, it is not in Machines, but
      in
      {#if isDone}<a href={to(['objects', 'expected'])}>Expected machines</a>{:else}Expected machines{/if}.
    </Notice>
  {/if}
  <Table label="Rows" columns={['Row', 'Result', 'Kind', 'Name', 'Details']} wide={['Row', 'Kind']}>
    {#each rows.slice(0, most) as item, at (at)}
      {const { row, result, kind, key, detail } = $derived(item)}
      <tr>
        <td class="muted wide">{row}</td>
        <td class="nowrap"><Status tone={TONES[result]}>{capital(wordOf(item))}</Status></td>
        <td class="wide">{kind}</td>
        <td class="nowrap">{key}</td>
        <td class="details">
          {#each changesOf(item) as change (change)}<div>{change}</div>{/each}
          {#if result === 'skipped'}<Said text={detail} />{:else}<span class="muted">{detail}</span>{/if}
        </td>
      </tr>
    {/each}
  </Table>
  {#if rows.length > most}<p><button onclick={() => (most += PAGE)}>Show more</button></p>{/if}
</section>

<style>
  .details {
    min-width: 6rem;
    overflow-wrap: anywhere;
  }
  ul {
    padding: 0;
  }
</style>
