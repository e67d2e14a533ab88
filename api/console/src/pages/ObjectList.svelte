<!-- The objects of any kind. The columns follow from its schema. -->
<script lang="ts">
  import schemas from 'virtual:schemas';
  import { isMap } from '../api/fields';
  import type { Fields, Kind } from '../api/types';
  import { fieldNames } from '../edit/objects';
  import { labelOf, nounOf, pluralOf, withArticle } from '../edit/words';
  import DataTable from '../parts/DataTable.svelte';
  import Empty from '../parts/Empty.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import SearchField from '../parts/SearchField.svelte';
  import Status from '../parts/Status.svelte';
  import type { Column } from '../parts/table';
  import { searchedFields } from '../site/conditions';
  import { pageOf, titleOf } from '../site/pages';
  import { route, to } from '../site/route.svelte';
  import { searched } from '../site/searched.svelte';
  import { session } from '../site/session.svelte';
  import { capital, line } from '../site/words';

  /** So many fields are shown until somebody chooses others. */
  const COLUMNS_MAX = 4;
  /** The room for the mark of a problem, in characters. */
  const MARK_WIDTH = 4;
  /** These have no place in a table. */
  const LEFT_OUT = ['password', 'private_key', 'secret', 'chain', 'ca', 'contents', 'script', 'readme'];
  const { kind }: { kind: Kind } = $props();
  const names = $derived(fieldNames(kind).filter((it) => it !== kind.key && !LEFT_OUT.includes(it)));
  const list = searched<Fields>(
    () => ({
      plural: kind.plural,
      fields: searchedFields(kind.key, schemas[kind.plural]),
      sorts: [kind.key, ...names, 'updated_at'],
    }),
    { on: () => [kind.one] },
  );

  const brief = (value: unknown): string =>
    Array.isArray(value) ? value.map(brief).join(', ') : isMap(value) ? Object.keys(value).join(', ') : line(value);
  const isWorthAColumn = (name: string) => {
    const values = (list.answer.value?.items ?? []).map((it) => it[name]);
    const usual = brief(schemas[kind.plural]?.properties?.[name]?.default);
    const isShort = (it: unknown) => !line(it).includes('\n') && !(Array.isArray(it) && typeof it[0] === 'object');
    return (
      !['sha256', 'schema'].includes(name) &&
      values.every(isShort) &&
      values.some((it) => brief(it) && brief(it) !== usual)
    );
  };
  const keyOf = (item: Fields) => line(item[kind.key]);
  const columnOf = (name: string): Column<Fields> => ({
    id: name,
    title: labelOf(name),
    text: (it) => brief(it[name]),
  });
  const columns = $derived.by((): Column<Fields>[] => {
    const items = list.answer.value?.items ?? [];
    const others = items.some((it) => it.owned_by) ? [...names, 'owned_by'] : names;
    const shown = others.filter(isWorthAColumn).slice(0, COLUMNS_MAX);
    const widest = items.reduce((most, it) => Math.max(most, keyOf(it).length), 0);
    return [
      { ...columnOf(kind.key), cell: keyCell, width: widest + MARK_WIDTH },
      ...others.map((it) => ({ ...columnOf(it), isExtra: !shown.includes(it), isWide: it !== shown[0] })),
      { ...columnOf('updated_at'), title: 'Changed', isTime: true, isWide: true },
    ];
  });
  const mayAdd = $derived(kind.isCreated && kind.plural !== 'settings' && session.offers('write', `${kind.plural}.*`));
</script>

{#snippet add(isFirst: boolean)}
  {#if mayAdd}<a class={['button', { primary: isFirst }]} href={to(['objects', kind.plural], { new: 1 })}>
      Add {withArticle(nounOf(kind.one))}
    </a>{/if}
{/snippet}

{#snippet keyCell(item: Fields)}
  <a class="plain" href={to(pageOf(kind.plural, keyOf(item)))}>{keyOf(item)}</a>
  {#if item.available === false}<Status tone="late"><span class="unseen">has a problem</span></Status>{/if}
{/snippet}

<Lacking verb={session.may('read', kind.plural) ? 'write' : 'read'} kind={kind.plural} />
{#if session.may('read', kind.plural)}
  <Loaded answer={list.answer}>
    {#snippet children({ items, isWhole })}
      {#if items.length || route.query.q || list.isSearching}
        <DataTable
          id={kind.plural}
          label={titleOf(kind.plural)}
          {items}
          key={keyOf}
          {columns}
          everything={isWhole ? undefined : list.everything}
        >
          <div class="row">
            <SearchField
              label="Search {kind.plural}"
              placeholder="{capital(kind.key)} or description"
              found={items.length}
              {isWhole}
              isSearching={list.isSearching}
            />
            {@render add(false)}
          </div>
        </DataTable>
        {#if !isWhole}<p><button onclick={list.more}>Show more</button></p>{/if}
      {:else}
        <Empty
          text="There are no {pluralOf(kind)} yet. {schemas[kind.plural]?.description?.split(/(?<=\.)\s/, 1)[0] ?? ''}"
          command="muster explain {kind.one}"
        >
          {@render add(true)}
        </Empty>
      {/if}
    {/snippet}
  </Loaded>
{/if}
