<!-- Installs, alerts, and what people have changed. The same things are one line. -->
<script lang="ts">
  import kinds from 'virtual:kinds';
  import { readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { time } from '../../site/clock.svelte';
  import { live } from '../../site/live.svelte';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';
  import { compareNames, line, some } from '../../site/words';
  import { alertWords, linesOf, timeOf, type Entry } from './hour';

  const HOUR_MS = 3600_000;
  const SHOWN = 12;

  const minute = $derived(Math.floor(time.now / 60_000));
  const shown = ['alert', 'node', ...kinds.map((it) => it.one).filter((it) => it !== 'artifact')];
  const may = $derived(kinds.some((it) => session.may('read', it.plural)) || session.may('read', 'cluster'));
  let entries: Entry[] = [];
  let after: number | undefined;

  function entriesOf(events: Schema['Event'][]): Entry[] {
    // The parts of content would hide the content itself.
    const ofContent = new Set(events.filter((it) => it.kind === 'content').map((it) => it.revision));
    return events.flatMap(({ at, kind, key, action, actor, object, revision }): Entry[] => {
      if (!at || !key || key === 'install_failed' || (ofContent.has(revision) && kind !== 'content')) return [];
      const about = line(object?.machine ?? object?.address ?? object?.address6 ?? object?.server ?? object?.node);
      if (kind === 'alert') return [{ at, what: alertWords(key), whom: about }];
      if (actor?.startsWith('machine:')) return [];
      const keyField = kinds.find(({ one }) => one === kind)?.key ?? 'name';
      return [{ at, what: `${actor ?? 'Somebody'} ${action} ${kind}`, whom: line(object?.[keyField]) || key }];
    });
  }

  async function readMore() {
    const asked = { within_secs: HOUR_MS / 1000, after };
    // If the history no longer goes back to `after`, the next read begins anew.
    after = undefined;
    const { items, revision } = await readAll<Schema['Event']>('/events', { ...asked, kind: shown.join() });
    const kept = asked.after ? entries.filter((it) => Date.parse(it.at) > Date.now() - HOUR_MS) : [];
    [entries, after] = [[...kept, ...entriesOf(items)], Math.max(revision, items.at(-1)?.revision ?? 0)];
    return entries;
  }

  const changes = query(() => may && readMore, { on: shown, restMs: 700 });

  const ENDS: Record<string, string> = {
    installed: 'Installed',
    unconfirmed: 'Install unconfirmed',
    failed: 'Install failed',
    cancelled: 'Install cancelled',
  };
  const ofInstalls = $derived(
    (live.machines ?? []).flatMap(({ name: whom, install }): Entry[] => {
      if (!install) return [];
      const order = { at: install.ordered_at, what: `${install.ordered_by} requested ${install.bootenv}`, whom };
      return install.ended_at ? [order, { at: install.ended_at, what: ENDS[install.phase] ?? '', whom }] : [order];
    }),
  );
  const lines = $derived.by(() => {
    const recent = [...ofInstalls, ...(changes.value ?? [])].filter(
      (it) => Date.parse(it.at) > minute * 60_000 - HOUR_MS,
    );
    return linesOf(recent).slice(0, SHOWN);
  });
</script>

<section class="stack">
  <h2>The last hour</h2>
  {#if lines.length}
    <ul class="list">
      {#each lines as it (it.what + it.from)}
        <li>
          <time class="muted nowrap" datetime={new Date(it.from).toISOString()}>{timeOf(it)}</time>
          <span>{it.what} <span class="muted">{some([...new Set(it.whom)].sort(compareNames), 3)}</span></span>
        </li>
      {/each}
    </ul>
  {:else}
    <p class="muted">Nothing has happened.</p>
  {/if}
</section>

<style>
  .list li {
    display: flex;
    gap: 1rem;
    padding: 0.375rem 0;
    font-size: 0.8125rem;
  }
  time {
    flex: 0 0 8rem;
  }
</style>
