<!-- The pools of machines, and who holds what. It also works for a role that may only claim. -->
<script lang="ts">
  import { read } from '../../api/request';
  import { release } from '../../change/claims';
  import { sparing } from '../../change/maintenance';
  import { propose } from '../../change/plan.svelte';
  import PooledActions from '../../change/PooledActions.svelte';
  import Chosen from '../../parts/Chosen.svelte';
  import DataTable from '../../parts/DataTable.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Empty from '../../parts/Empty.svelte';
  import Heading from '../../parts/Heading.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import SearchField from '../../parts/SearchField.svelte';
  import { Selection } from '../../parts/selection.svelte';
  import { isReleasable, lookOf, type Pooled } from '../../site/claims';
  import { query } from '../../site/query.svelte';
  import { route } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import Claim from '../machine/Claim.svelte';
  import { POOLED } from './columns';
  import Usage from './Usage.svelte';

  // Locks, jobs and installs make a free machine busy, and a claimer gets no events of machines that it does not hold.
  const freshness = { on: ['pool', 'claim', 'machine'], everyMs: 5000, isCostly: true };
  const usage = query(() => () => read('/pool-usage'), freshness);
  const pooled = query(() => () => read('/pooled'), freshness);
  const words = $derived((route.query.q ?? '').toLowerCase().match(/\S+/g) ?? []);
  const textOf = (item: Pooled) =>
    POOLED.map((it) => !it.isTime && it.text(item))
      .filter(Boolean)
      .join(' ')
      .toLowerCase();
  const all = $derived(pooled.value?.items ?? []);
  const shown = $derived(all.filter((it) => words.every((word) => textOf(it).includes(word))));

  const key = (it: Pooled) => it.uuid;
  const selection = new Selection();
  const mayRelease = $derived(session.offers('release', 'pooled'));
  // Nothing is released that the search hides.
  const chosen = $derived(selection.of(shown, key));
  const releasable = $derived(
    chosen
      .filter(isReleasable)
      .map((it) => it.machine)
      .filter((name) => session.offers('release', 'pooled', { name })),
  );
  const review = () => propose({ ...sparing(releasable, release, chosen.length), after: () => selection.clear() });
  const cells: Record<string, typeof stateCell | undefined> = { state: stateCell, why: reasonCell };
  const columns = POOLED.map((column) => ({ ...column, cell: cells[column.id] }));
  let explained = $state.raw<Pooled>();
</script>

<!-- A reason is longer than a row, and its remedy comes last. A phone shows only the state. -->
{#snippet opener(item: Pooled, text: string)}
  <button class="quiet clip" aria-haspopup="dialog" onclick={() => (explained = item)}>{text}</button>
{/snippet}
{#snippet stateCell(item: Pooled)}
  {#if item.why}{@render opener(item, lookOf(item).word)}{:else}{lookOf(item).word}{/if}
{/snippet}
{#snippet reasonCell(item: Pooled)}
  {#if item.why}{@render opener(item, item.why.replaceAll('`', ''))}{:else}<span class="muted">–</span>{/if}
{/snippet}

<Heading title="Machine pools" />
<Loaded answer={usage}>
  {#snippet children({ items })}
    {#if items.length}
      <Usage pools={items} />
      <h2>Who has claimed what</h2>
      <Loaded answer={pooled}>
        <DataTable
          id="pooled"
          label="Machines in pools"
          items={shown}
          {key}
          {columns}
          selection={mayRelease ? selection : undefined}
        >
          <SearchField
            label="Search machines in pools"
            placeholder="Machine, pool, state, holder or user"
            found={shown.length}
            isWhole
            isSearching={false}
          />
        </DataTable>
      </Loaded>
    {:else}
      <Empty
        text="There are no pools yet. People and programs claim machines from a pool, and give them back later. Choose machines in their list, and offer them."
        command="muster machines offer MACHINE --pool lab"
      />
    {/if}
  {/snippet}
</Loaded>
{#if chosen.length}
  <Chosen many={chosen.length} onclear={() => selection.clear()}>
    <PooledActions items={chosen} chosen={chosen.length} />
    {#if releasable.length}<button onclick={review}>Release…</button>{/if}
  </Chosen>
{/if}
{#if explained}
  <Dialog title={explained.machine} onclose={() => (explained = undefined)}><Claim claim={explained} /></Dialog>
{/if}

<style>
  .clip {
    display: block;
    padding: 0;
    font-size: inherit;
  }
</style>
