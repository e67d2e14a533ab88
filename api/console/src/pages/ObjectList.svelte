<!-- The objects of any kind. The columns follow from its schema. -->
<script lang="ts">
  import schemas from 'virtual:schemas';
  import { readAll } from '../api/request';
  import type { Fields, Kind } from '../api/types';
  import { fieldNames } from '../edit/objects';
  import Ago from '../parts/Ago.svelte';
  import Empty from '../parts/Empty.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Status from '../parts/Status.svelte';
  import Table from '../parts/Table.svelte';
  import { pageOf } from '../site/pages';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { capital, line, number } from '../site/words';

  const PAGE = 200;
  const COLUMNS_MAX = 4;
  const { kind }: { kind: Kind } = $props();
  const text = $derived(route.query.q?.trim() ?? '');
  let most = $state(PAGE);
  const list = query(
    () => {
      // The node searches, so the page holds only what it shows.
      const [wanted, where] = [most, text && `${kind.key}~${JSON.stringify(`*${text.replace(/[^\w./:@+-]/g, '?')}*`)}`];
      return (
        session.may('read', kind.plural) &&
        (() => readAll<Fields>(`/search/${kind.plural}`, { where, limit: PAGE }, wanted))
      );
    },
    { on: () => [kind.one], keeps: true },
  );

  const brief = (value: unknown): string =>
    Array.isArray(value)
      ? value.map(brief).join(', ')
      : typeof value === 'object' && value
        ? Object.keys(value).join(', ')
        : line(value);
  const isWorthAColumn = (name: string) => {
    const values = (list.value?.items ?? []).map((it) => it[name]);
    const usual = brief(schemas[kind.plural]?.properties?.[name]?.default);
    const isShort = (it: unknown) => !line(it).includes('\n') && !(Array.isArray(it) && typeof it[0] === 'object');
    return (
      !['sha256', 'schema', kind.key].includes(name) &&
      values.every(isShort) &&
      values.some((it) => brief(it) && brief(it) !== usual)
    );
  };
  const columns = $derived(
    [
      ...new Set([
        ...fieldNames(kind).filter((it) => !['updated_at', 'created_at', 'available', 'problems'].includes(it)),
        'owned_by',
      ]),
    ]
      .filter(isWorthAColumn)
      .slice(0, COLUMNS_MAX),
  );
  // This kind is named by an adjective.
  const [one, several] = $derived(
    kind.one === 'expected' ? ['expected machine', 'expected machines'] : [kind.one, kind.plural],
  );
  const mayAdd = $derived(kind.isCreated && kind.plural !== 'settings' && session.offers('write', kind.plural));
</script>

{#snippet add(isFirst: boolean)}
  {#if mayAdd}<a class="button" class:primary={isFirst} href={to(['objects', kind.plural], { new: 1 })}
      >Add {'aeio'.includes(one.charAt(0)) ? 'an' : 'a'} {one}</a
    >{/if}
{/snippet}

<Lacking verb={session.may('read', kind.plural) ? 'write' : 'read'} kind={kind.plural} />
{#if session.may('read', kind.plural)}
  <Loaded answer={list}>
    {#snippet children({ items, isWhole })}
      {#if items.length || route.query.q !== undefined || text}
        <div class="row">
          <input
            id="search"
            type="search"
            aria-label="Search {kind.plural}"
            placeholder={capital(kind.key)}
            value={route.query.q ?? ''}
            oninput={(event) => route.replace(route.with({ q: event.currentTarget.value }))}
          />
          <span class="muted grow" role="status">{isWhole ? '' : 'The first '}{number(items.length)}</span>
          {@render add(false)}
        </div>
        <Table
          label={capital(kind.plural)}
          columns={[kind.key, ...columns, 'changed'].map((it) => capital(it.replaceAll('_', ' ')))}
        >
          {#each items as item (item[kind.key])}
            <tr>
              <td class="nowrap">
                <a href={to(pageOf(kind.plural, line(item[kind.key])))}>{line(item[kind.key])}</a>
                {#if item.available === false}<Status tone="late"><span class="unseen">has a problem</span></Status
                  >{/if}
              </td>
              {#each columns as column (column)}<td><div class="clip">{brief(item[column])}</div></td>{/each}
              <td class="muted"><Ago time={line(item.updated_at)} /></td>
            </tr>
          {/each}
        </Table>
        {#if !isWhole}<p><button onclick={() => (most += PAGE)}>Show more</button></p>{/if}
      {:else}
        <Empty
          text="There are no {several} yet. {schemas[kind.plural]?.description?.split(/(?<=\.)\s/, 1)[0] ?? ''}"
          command="muster explain {kind.one}">{@render add(true)}</Empty
        >
      {/if}
    {/snippet}
  </Loaded>
{/if}

<style>
  .clip {
    max-width: 34rem;
  }
</style>
