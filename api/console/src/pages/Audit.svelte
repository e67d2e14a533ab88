<script lang="ts">
  import kinds from 'virtual:kinds';
  import { read } from '../api/request';
  import type { Schema } from '../api/types';
  import { linesOf } from '../change/lines';
  import Lines from '../change/Lines.svelte';
  import Heading from '../parts/Heading.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Said from '../parts/Said.svelte';
  import Status from '../parts/Status.svelte';
  import { live } from '../site/live.svelte';
  import { pageOfNamed } from '../site/pages';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { capital, clock, exact, line } from '../site/words';

  const PAGE = 100;
  const TEXTS = { actor: 'User', kind: 'Kind', key: 'Name' };
  let most = $state(PAGE);
  /** The entries stand still while one is open, so that it does not run away. */
  let opened = $state<string>();
  let frozen = $state.raw<Schema['AuditEntry'][]>();
  const record = query(
    () => {
      const { actor, kind, key, outcome } = route.query;
      const wanted = most;
      // Without `again`, each read would itself be an entry.
      let again: string | undefined;
      return async () => {
        const [items, asked] = [[] as Schema['AuditEntry'][], { actor, kind, key, outcome, limit: PAGE }];
        let after: string | null | undefined;
        do {
          const page = await read('/audit', { ...asked, again, after });
          [again, after] = [page.again, page.next];
          items.push(...page.items);
        } while (after && items.length < wanted);
        return { items, isWhole: !after };
      };
    },
    // Refusals and sign-ons have no events.
    { on: ['any'], everyMs: 1000, restMs: 700, keeps: true },
  );

  function toggle(id: string) {
    [opened, frozen] = opened === id ? [undefined, undefined] : [id, frozen ?? record.value?.items];
  }

  function filter(name: string, value: string) {
    [opened, frozen] = [undefined, undefined];
    route.go(route.with({ [name]: value.trim() }));
  }

  /** The record knows a machine that acts only by its UUID. */
  const machineActors = $derived(new Map(live.machines?.map((it) => [`machine:${it.uuid}`, `machine ${it.name}`])));
  const nameOf = ({ key, object }: Schema['AuditEntry']) =>
    (/^[0-9a-f-]{36}$/.test(key) && line(object?.machine)) || key;
  const sides = ({ changes, object, action }: Schema['AuditEntry']) =>
    changes?.length
      ? (['before', 'after'] as const).map((side) => Object.fromEntries(changes.map((it) => [it.field, it[side]])))
      : action === 'deleted'
        ? [object, null]
        : [null, object];
</script>

<Heading title="Audit log">
  {#snippet beside()}<span class="muted">
      {frozen ? 'Stands still while an entry is open' : 'The newest first'}
    </span>{/snippet}
</Heading>

<div class="row">
  {#each Object.entries(TEXTS) as [name, label], at (name)}
    <input
      id={at ? undefined : 'search'}
      type="search"
      aria-label={label}
      placeholder={label}
      list={name === 'kind' ? 'kinds' : undefined}
      size="11"
      value={route.query[name] ?? ''}
      onchange={(event) => filter(name, event.currentTarget.value)}
    />
  {/each}
  <datalist id="kinds">
    {#each [...kinds.map((it) => it.one), 'install', 'power', 'lock', 'job', 'run', 'agent', 'discovered', 'token', 'node'] as it (it)}<option
        value={it}
      ></option>{/each}
  </datalist>
  <select
    aria-label="Outcome"
    value={route.query.outcome ?? ''}
    onchange={(event) => filter('outcome', event.currentTarget.value)}
  >
    <option value="">Any outcome</option>
    {#each ['done', 'refused', 'failed'] as it (it)}<option value={it}>{capital(it)}</option>{/each}
  </select>
</div>

<Loaded answer={record}>
  {#snippet children({ items, isWhole })}
    <ol class="list">
      {#each frozen ?? items as entry (entry.id)}
        {const { id, at, actor, action, kind, outcome, origin, detail } = $derived(entry)}
        {const page = $derived(pageOfNamed(kind, entry.key))}
        <li>
          <button aria-expanded={opened === id} onclick={() => toggle(id)}>
            <time class="muted" datetime={at}>
              <span class="wide">{new Date(at).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })}</span>
              {clock(at)}
            </time>
            <span class="clip">{machineActors.get(actor) ?? actor}</span>
            <span class="clip what">
              <Status tone={outcome === 'done' ? 'good' : 'failed'}>
                <span class={{ unseen: outcome === 'done' }}>{capital(outcome)}:</span>
              </Status>
              {action.replaceAll('_', ' ')}
              {kind} <strong>{nameOf(entry)}</strong>
              <span class="muted">
                {entry.changes?.map((it) => it.field).join(', ') || detail || ''}{entry.count
                  ? ` (${entry.count} times)`
                  : ''}
              </span>
            </span>
            <span class="wide clip muted mono">{origin?.address ?? origin?.login ?? ''}</span>
          </button>
          {#if opened === id}
            {const [before, after] = $derived(sides(entry))}
            <div class="stack narrow more">
              <p class="muted">
                {exact(at)} · {id}{machineActors.has(actor) ? ` · ${actor}` : ''}{origin
                  ? ` · by ${origin.proof}${origin.token_name ? ` “${origin.token_name}”` : ''} at ${origin.node}`
                  : ''}
                {#if page && action !== 'deleted'}· <a href={to(page)}>Open the {kind}</a>{/if}
              </p>
              {#if detail}<p><Said text={detail} /></p>{/if}
              {#if before || after}<Lines lines={linesOf(before, after, 1)} />{/if}
            </div>
          {/if}
        </li>
      {:else}
        <li class="muted more">No entry fits these filters.</li>
      {/each}
    </ol>
    {#if !isWhole}<p>
        <button onclick={() => ([most, opened, frozen] = [most + PAGE, undefined, undefined])}>Older entries</button>
      </p>{/if}
  {/snippet}
</Loaded>

<style>
  .list > li {
    position: relative;
    min-width: 0;
    padding: 0;
    font-size: 0.8125rem;
  }
  li > button {
    display: grid;
    grid-template-columns: 7.5rem 8rem minmax(0, 1fr) 9rem;
    gap: 0 1rem;
    width: 100%;
    padding: 0;
    border: 0;
    border-radius: 0;
    text-align: left;
  }
  .list .more {
    padding: 0.5rem 0 0.75rem;
  }
  @media (max-width: 48rem) {
    li > button {
      grid-template-columns: auto minmax(0, 1fr);
      padding: 0.375rem 0;
    }
    .what {
      grid-column: 1 / -1;
    }
  }
</style>
