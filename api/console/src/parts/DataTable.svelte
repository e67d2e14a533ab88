<!-- A table of any length that sorts, groups, lets people choose its columns, and exports. Its order is in the URL. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import { problemOf } from '../api/request';
  import { route } from '../site/route.svelte';
  import Ago from './Ago.svelte';
  import ColumnChoice from './ColumnChoice.svelte';
  import { isNarrow, shownColumns } from './columns.svelte';
  import { download } from './download';
  import GroupRow from './GroupRow.svelte';
  import Notice from './Notice.svelte';
  import Rows from './Rows.svelte';
  import type { Selection } from './selection.svelte';
  import { Group, csvOf, grouped, sorted, widthsOf, type Column } from './table';

  interface Props {
    /** Names the choice of columns and the exported file. */
    id: string;
    label: string;
    items: T[];
    key: (item: T) => string;
    columns: Column<T>[];
    /** What the rows can be grouped by. */
    groupings?: Column<T>[];
    /** With it, rows can be ticked. */
    selection?: Selection;
    /** Reads all items for the export, if `items` has only the first ones. */
    everything?: () => Promise<T[]>;
    /** The search field and the like. */
    children?: Snippet;
  }

  /** The column of the check boxes, and the gap after each column. */
  const PICK_REM = 1.5;
  const GAP_REM = 1;
  /** Where there is room to spare, columns stand up to so much farther apart. */
  const AIR_REM = 3;

  const { id, label, items, key, columns, groupings, selection, everything, children }: Props = $props();
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const sort = $derived(route.query.sort);
  const shown = $derived(shownColumns(id, columns));
  const grouping = $derived(groupings?.find((choice) => choice.id === route.query.group));
  const inOrder = $derived(sorted(items, columns, sort));
  const groups = $derived(grouping && grouped(inOrder, grouping));
  const rows = $derived(groups?.flatMap((group) => group.items) ?? inOrder);
  const lines = $derived<(T | Group<T>)[]>(groups?.flatMap((group) => [group, ...group.items]) ?? rows);
  const ticked = $derived(selection?.of(items, key).length ?? 0);
  // On a phone the first column has a line of its own, above the others.
  const widths = $derived(widthsOf(items, shown, isNarrow.current).slice(isNarrow.current ? 1 : 0));
  let room = $state(0);
  const tracks = $derived.by(() => {
    const spare = widths.reduce((left, it) => left - it.most - GAP_REM, room / rem - (selection ? PICK_REM : 0));
    const air = Math.min(Math.max(spare / widths.length, 0), AIR_REM);
    const inner = widths.slice(0, -1).map(({ least, most }) => `minmax(${least}rem, ${most + air}rem)`);
    return [...(selection ? [`${PICK_REM}rem`] : []), ...inner, `minmax(${widths.at(-1)?.least ?? 0}rem, 1fr)`];
  });
  const leastRem = $derived(widths.reduce((sum, it) => sum + it.least + GAP_REM, selection ? PICK_REM : -GAP_REM));
  let isChoosing = $state(false);
  let isExporting = $state(false);
  let failure = $state('');
  let lastTicked: string | undefined;

  function orderOf(column: Column<T>) {
    if (sort === column.id) return 'ascending';
    return sort === `-${column.id}` ? 'descending' : undefined;
  }

  const sortBy = (column: Column<T>) => route.go(route.with({ sort: sort === column.id ? `-${sort}` : column.id }));

  /** With Shift, all from the last one to this one. */
  function tick(item: T, event: MouseEvent) {
    const keys = rows.map(key);
    const own = key(item);
    const ends = [own, (event.shiftKey && lastTicked) || own].map((it) => keys.indexOf(it)).filter((it) => it >= 0);
    selection?.set(keys.slice(Math.min(...ends), Math.max(...ends) + 1), !selection.has(own));
    lastTicked = own;
  }

  async function save() {
    isExporting = true;
    failure = '';
    try {
      const all = everything ? sorted(await everything(), columns, sort) : rows;
      download(`${id}.csv`, csvOf(all, shown), 'text/csv');
    } catch (error) {
      failure = problemOf(error).detail;
    }
    isExporting = false;
  }
</script>

{#snippet content(column: Column<T>, item: T)}
  {const text = $derived(column.text(item) ?? '')}
  {const href = $derived(column.link?.(item))}
  {#if column.cell}{@render column.cell(item)}
  {:else if text === ''}<span class="muted">–</span>
  {:else if column.isTime}<span class="muted"><Ago time={text} /></span>
  {:else if href}<a class="plain" {href}>{text}</a>
  {:else}{text}{/if}
{/snippet}

{#snippet cells(item: T)}
  {#if selection}
    <span role="cell" class="pick">
      <label>
        <input
          type="checkbox"
          aria-label="Choose {shown[0]?.text(item)}"
          checked={selection.has(key(item))}
          onclick={(event) => tick(item, event)}
        />
      </label>
    </span>
  {/if}
  {#each shown as column, at (column.id)}
    <span
      role="cell"
      class={[column.wholeText ? 'two-lines' : 'clip', { first: !at, name: !at || column.link, mono: column.isMono }]}
      title={column.isTime ? undefined : String((column.wholeText ?? column.text)(item) ?? '')}
    >
      <bdi dir="ltr">{@render content(column, item)}</bdi>
    </span>
  {/each}
{/snippet}

<div class="row tools">
  <div class="search">{@render children?.()}</div>
  {#if items.length}
    <div class="row">
      {#if groupings}
        <select
          class="chip"
          aria-label="Group by"
          value={grouping?.id ?? ''}
          onchange={(event) => route.go(route.with({ group: event.currentTarget.value }))}
        >
          <option value="">No groups</option>
          {#each groupings as choice (choice.id)}<option value={choice.id}>
              Group by {choice.title.toLowerCase()}
            </option>{/each}
        </select>
      {/if}
      <button class="chip" aria-haspopup="dialog" onclick={() => (isChoosing = true)}>Columns…</button>
      <button class="chip" disabled={isExporting} onclick={save}>Export</button>
    </div>
  {/if}
</div>
{#if failure}<Notice tone="failed" text={failure} />{/if}
{#if items.length}
  <!-- A head cannot stay at the top of the window inside something that scrolls, so it scrolls only if it must. -->
  <div class={['frame', { scrolls: leastRem * rem > room }]} bind:clientWidth={room}>
    <div style:--columns={tracks.join(' ')} style:--first={selection ? 2 : 1} style:min-width="{leastRem}rem">
      <Rows {label} items={lines} key={(line) => (line instanceof Group ? line.title : key(line))}>
        {#snippet head()}
          <div role="row" style:height="auto">
            {#if selection}
              <span role="columnheader" class="pick">
                <label>
                  <span class="unseen">Choose all {items.length} shown</span>
                  <input
                    type="checkbox"
                    checked={ticked === items.length}
                    indeterminate={ticked > 0 && ticked < items.length}
                    onchange={() => selection.set(items.map(key), ticked < items.length)}
                  />
                </label>
              </span>
            {/if}
            {#each shown as column, at (column.id)}
              {const order = $derived(orderOf(column))}
              <span role="columnheader" class={{ first: !at }} aria-sort={order}>
                <button class="sort" onclick={() => sortBy(column)}>
                  {column.title}
                  {#if order}<span aria-hidden="true">{order === 'ascending' ? '↑' : '↓'}</span>{/if}
                </button>
              </span>
            {/each}
          </div>
        {/snippet}
        {#snippet row(line)}
          {#if line instanceof Group}<GroupRow
              title={line.title}
              keys={line.items.map(key)}
              columns={shown.length}
              {selection}
            />{:else}{@render cells(line)}{/if}
        {/snippet}
      </Rows>
    </div>
  </div>
{/if}
{#if isChoosing}<ColumnChoice table={id} {columns} onclose={() => (isChoosing = false)} />{/if}

<style>
  .tools {
    align-items: baseline;
  }
  .search {
    flex: 1 1 20rem;
    min-width: 0;
  }
  select {
    max-width: 12rem;
  }
  .frame {
    position: relative;
  }
  .scrolls {
    overflow: auto hidden;
  }
  .pick label {
    display: grid;
    place-items: center;
    width: 1.5rem;
    height: 1.5rem;
  }
  .sort {
    justify-content: start;
    gap: 0.25rem;
    width: 100%;
    min-height: 2rem;
    padding: 0;
    border: 0;
    background: none;
  }
  .sort:hover,
  [aria-sort] .sort {
    color: var(--text);
  }
  /* Names differ at their ends. So one that does not fit loses its beginning. */
  .name {
    direction: rtl;
    text-align: left;
  }
  @media (max-width: 48rem) {
    /* The search and the buttons share their lines. */
    .tools {
      align-items: center;
    }
    .search,
    .search > :global(.row) {
      display: contents;
    }
    .pick {
      grid-row: span 2;
    }
    .first {
      grid-column: var(--first) / -1;
    }
    .sort {
      min-height: 1.5rem;
    }
    /* A finger needs room between the buttons of the head and the first link. */
    [role='row'] {
      padding-bottom: 0.125rem;
    }
  }
</style>
