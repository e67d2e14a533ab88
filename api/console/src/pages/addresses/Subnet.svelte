<!-- A subnet as a map. In a large one a cell is a block of addresses, and opens on a click. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import { readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { watch } from '../../api/watch';
  import Notice from '../../parts/Notice.svelte';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { groupBy, number } from '../../site/words';
  import {
    USES,
    addressOf,
    countsOf,
    has,
    numberOf,
    poolsOf,
    rangeOf,
    usesOf,
    type Lease,
    type Range,
    type Use,
  } from './map';

  const CELLS_MAX = 1024;
  const LEASES_MAX = 70_000;
  const FRAME_MS = 250;

  const { subnet }: { subnet: Schema['Subnet'] } = $props();
  const name = untrack(() => subnet.name);
  const whole = $derived(rangeOf(subnet.cidr));
  const pools = $derived(poolsOf(subnet));
  const chosen = $derived(numberOf(route.query.address ?? ''));
  const view = $derived.by(() => {
    const block = rangeOf(
      whole.size > CELLS_MAX && chosen >= 0 ? `${addressOf(chosen)}/24` : (route.query.block ?? ''),
    );
    return has(whole, block.first) && block.size >= 1 && block.size < whole.size ? block : whole;
  });
  const cidr = (it: Range) => `${addressOf(it.first)}/${32 - Math.log2(it.size)}`;
  const viewed = $derived(cidr(view));
  const perCell = $derived(view.size > CELLS_MAX ? Math.max(view.size / 256, 256) : 1);

  let leases = $state.raw<Record<string, Lease>>();
  let isWhole = $state(true);
  let trouble = $state('');
  let arrived: [string, Lease][] = [];
  $effect(() => {
    const [range, where] = [rangeOf(viewed), `address in ${viewed} and not free`];
    leases = undefined;
    const load = async (stopped: AbortSignal) => {
      const found = await readAll<Lease>(
        '/search/leases',
        { where, fields: 'address,state,free,machine,hostname' },
        LEASES_MAX,
      );
      stopped.throwIfAborted();
      [leases, isWhole, arrived] = [Object.fromEntries(found.items.map((it) => [it.address, it])), found.isWhole, []];
      return found.revision;
    };
    const take = ({ action, object }: Schema['Event']) => {
      const lease = object as Lease;
      if (has(range, numberOf(lease.address)))
        arrived.push([lease.address, { ...lease, free: lease.free || action === 'deleted' }]);
    };
    return untrack(() => watch({ query: { kinds: 'lease' }, load, take, tell: (it) => (trouble = it) }));
  });
  onMount(() => {
    const timer = setInterval(
      () => arrived.length && (leases = { ...leases, ...Object.fromEntries(arrived.splice(0)) }),
      FRAME_MS,
    );
    return () => clearInterval(timer);
  });

  const reserved = query(
    () => {
      const where = `address in ${viewed}`;
      return (
        session.may('read', 'reservations') &&
        (() => readAll<{ address: string }>('/search/reservations', { where, fields: 'address' }))
      );
    },
    { on: ['reservation'] },
  );
  const uses = $derived(usesOf(Object.values(leases ?? {}), reserved.value?.items.map((it) => it.address) ?? []));
  const counts = $derived(countsOf(view, pools, uses));
  const blocks = $derived(
    new Map(perCell > 1 ? groupBy(uses, ([it]) => String(Math.floor((it - view.first) / perCell))) : []),
  );

  function cell(index: number) {
    const first = view.first + index * perCell;
    if (perCell === 1) {
      const use: Use = uses.get(first) ?? (pools.some((it) => has(it, first)) ? 'free' : 'outside');
      const lease = leases?.[addressOf(first)];
      const holder = lease && !lease.free && (lease.machine ?? lease.hostname);
      return {
        use,
        label: `${addressOf(first)}: ${USES[use]}${holder ? `, ${holder}` : ''}`,
        link: to(['addresses', name], { address: addressOf(first) }),
      };
    }
    const range = { first, size: perCell };
    const { free, outside, conflict } = countsOf(range, pools, blocks.get(String(index)) ?? []);
    const taken = perCell - free - outside;
    const use: Use = conflict ? 'conflict' : free + taken ? 'free' : 'outside';
    return {
      use,
      share: taken && taken / (free + taken),
      label: `${cidr(range)}: ${taken} taken, ${free} free`,
      link: to(['addresses', name], { block: cidr(range) }),
    };
  }

  let width = $state(0);
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const perRow = $derived([32, 16].find((it) => (it * 1.5 + 7.5) * rem <= width) ?? 8);
  const cells = $derived(view.size / perCell);
  let focused = $state<number>();
  const stop = $derived(Math.min(focused ?? (has(view, chosen) ? chosen - view.first : 0), cells - 1));

  /** The map is one stop of the Tab key, and the arrows move inside it. */
  function onkeydown(event: KeyboardEvent) {
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -perRow, ArrowDown: perRow }[event.key];
    if (!step) return;
    event.preventDefault();
    (event.currentTarget as HTMLElement).querySelectorAll('a')[stop + step]?.focus();
  }
</script>

<section class="stack" bind:clientWidth={width}>
  <h2>
    {viewed}
    {#if view !== whole}<a class="up" href={to(['addresses', name])}>All of {subnet.cidr}</a>{/if}
  </h2>
  {#if subnet.mode === 'proxy'}<Notice
      tone="off"
      text="Another DHCP server gives out these addresses (proxy mode), and the map does not show its leases."
    />
  {:else if subnet.mode !== 'full'}<Notice tone="off" text={`The mode of this subnet is \`${subnet.mode}\`.`} />{/if}
  {#if trouble}<Notice tone="late" text={trouble} />{/if}
  {#if !isWhole}<Notice
      tone="off"
      text="Only the first {number(LEASES_MAX)} leases are counted. Open a block to see all of its own."
    />{/if}
  {#if leases}
    <ul class="row legend">
      {#each Object.entries(USES) as [use, word] (use)}<li>
          <i class={use}></i>
          {word} <strong>{number(counts[use as Use])}</strong>
        </li>{/each}
    </ul>
    <div role="grid" tabindex="-1" aria-label="Addresses of {viewed}" {onkeydown}>
      {#each { length: Math.ceil(cells / perRow) }, row (row)}
        <div role="row">
          <span role="rowheader" class="mono muted">{addressOf(view.first + row * perRow * perCell)}</span>
          {#each { length: Math.min(perRow, cells) }, column (column)}
            {const index = $derived(row * perRow + column)}
            {const { use, share, label, link } = $derived(cell(index))}
            <span role="gridcell" aria-selected={view.first + index === chosen}>
              <a
                href={link}
                title={label}
                aria-label={label}
                tabindex={index === stop ? 0 : -1}
                onfocus={() => (focused = index)}
              >
                <i class={use} style:--share={share ? `${Math.max(share * 100, 15)}%` : undefined}></i>
              </a>
            </span>
          {/each}
        </div>
      {/each}
    </div>
    {#if perCell > 1}<p class="muted">
        Each cell has {number(perCell)} addresses, and is as full as its pools are.
      </p>{/if}
  {:else if !trouble}
    <p class="muted" aria-busy="true">Loading…</p>
  {/if}
</section>

<style>
  .up {
    margin-left: 0.5rem;
    font-size: 0.875rem;
    font-weight: 400;
  }
  .legend {
    gap: 0.25rem 1.25rem;
    padding: 0;
    font-size: 0.8125rem;
    list-style: none;
  }
  .legend li,
  [role='row'] {
    display: flex;
    align-items: center;
  }
  .legend li {
    gap: 0.375rem;
  }
  [role='rowheader'] {
    flex: none;
    width: 7.5rem;
  }
  [role='gridcell'] a {
    display: grid;
    place-items: center;
    width: 1.5rem;
    height: 1.5rem;
    border-radius: 4px;
  }
  [role='gridcell'] a:hover {
    background: var(--line);
  }
  [aria-selected='true'] a {
    box-shadow: inset 0 0 0 2px var(--text);
  }
  i {
    display: block;
    width: 1rem;
    height: 1rem;
    border-radius: 2px;
  }
  .free {
    border: 1px solid var(--edge);
    background: linear-gradient(0deg, var(--busy) var(--share, 0%), transparent 0);
  }
  .leased {
    background: var(--busy);
  }
  .reserved {
    background: linear-gradient(225deg, transparent 28%, var(--good) 0);
  }
  .held {
    border: 1px solid var(--late);
    background: repeating-linear-gradient(135deg, var(--late) 0 2px, transparent 2px 5px);
  }
  .conflict {
    --stroke: transparent 42%, var(--failed) 0 58%, transparent 0;
    background: linear-gradient(45deg, var(--stroke)), linear-gradient(135deg, var(--stroke));
  }
  .outside {
    background: radial-gradient(circle, var(--edge) 1px, transparent 1.75px);
  }
</style>
