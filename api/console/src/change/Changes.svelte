<!-- What a write would change. Objects with the same difference are shown together. -->
<script lang="ts">
  import type { Fields, Schema } from '../api/types';
  import Names from '../parts/Names.svelte';
  import { powerChange, type Power } from '../site/power';
  import { count, groupBy, number, some } from '../site/words';
  import { linesOf } from './lines';
  import Lines from './Lines.svelte';

  const SHOWN = 8;
  const KIND_WORDS: Record<string, string> = { content: 'content pack', medium: 'install media' };
  /** What an order or a lock has that people do not choose. */
  const UNCHOSEN = [
    'machine',
    'uuid',
    'order',
    'ordered_at',
    'at',
    'ended_at',
    'served_at',
    'served_by',
    'started',
    'attempt',
    'erases',
  ];

  const { changes }: { changes: Schema['Difference'][] } = $props();
  let most = $state(SHOWN);

  function shown({ kind, key, result, fields, before, after }: Schema['Difference']) {
    if (kind === 'power') return { name: key, what: powerChange(before as Power, after as Power), sides: [] };
    if (kind === 'discovered')
      return { name: key, what: after ? 'to be ignored' : 'to leave the discovered machines', sides: [] };
    // Who deletes many wants to read their names, and not all their fields.
    if (kind === 'machine' && result === 'deleted' && changes.length > 2)
      return { name: key, what: 'machine to be deleted', sides: [] };
    const isOfMachine = kind === 'install' || kind === 'lock' || kind === 'lifecycle';
    const left = isOfMachine ? UNCHOSEN : result === 'created' ? ['uuid'] : [];
    const chosen = (fields?: Fields | null) =>
      fields && Object.fromEntries(Object.entries(fields).filter(([name]) => !left.includes(name)));
    const name = isOfMachine ? String((after ?? before)?.machine ?? key) : key;
    // A secret looks the same on both sides.
    const named = result === 'changed' && !isOfMachine && fields.length ? `: ${some(fields)}` : '';
    return {
      name,
      what: `${KIND_WORDS[kind] ?? kind} to be ${result}${named}`,
      sides: [chosen(before), chosen(after)],
    };
  }

  const groups = $derived.by(() => {
    const all = changes.map(shown);
    const context = all.length > 2 ? 0 : 2;
    const own = ({ sides: [before, after] }: (typeof all)[number]) =>
      JSON.stringify(
        Object.keys({ ...before, ...after })
          .sort()
          .map((it) => JSON.stringify(before?.[it]) !== JSON.stringify(after?.[it]) && [it, before?.[it], after?.[it]])
          .filter(Boolean),
      );
    const same = groupBy(all, (it) => it.what + own(it)).map(([, items]) => ({
      items,
      lines: linesOf(items[0]?.sides[0], items[0]?.sides[1], context),
    }));
    return groupBy(same, (it) => `${it.items[0]?.what}\n${it.lines.join('\n')}`).map(([key, parts]) => ({
      key,
      what: key.split('\n', 1)[0],
      names: parts.flatMap((it) => it.items.map(({ name }) => name)),
      lines: parts[0]?.lines ?? [],
    }));
  });
</script>

{#each groups.slice(0, most) as { key, what, names, lines } (key)}
  <div class="stack change">
    {#if names.length > 1}
      <p class="muted">{number(names.length)} × {what}</p>
      <p><Names {names} /></p>
    {:else}
      <p><Names {names} /> <span class="muted">{what}</span></p>
    {/if}
    {#if lines.length}<Lines {lines} />{/if}
  </div>
{/each}
{#if groups.length > most}
  {const left = $derived(groups.slice(most).flatMap((it) => it.names).length)}
  <p>
    <button type="button" class="quiet" onclick={() => (most = Infinity)}>Show {count(left, 'more change')}</button>
  </p>
{/if}

<style>
  .change {
    gap: 0.25rem;
  }
</style>
