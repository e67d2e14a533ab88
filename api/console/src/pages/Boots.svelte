<!-- A lane for each machine, and a block for each step. All lanes have one scale, and each begins with its first step. -->
<script lang="ts">
  import Empty from '../parts/Empty.svelte';
  import Heading from '../parts/Heading.svelte';
  import MachineFilter from '../parts/MachineFilter.svelte';
  import MachineState from '../parts/MachineState.svelte';
  import Rows from '../parts/Rows.svelte';
  import Status from '../parts/Status.svelte';
  import { time } from '../site/clock.svelte';
  import { filtered, labelWord, termsOf } from '../site/filter';
  import { live } from '../site/live.svelte';
  import { STATES, isOpen, stateOf, stepWord, stepsOf, type Machine } from '../site/machine';
  import { route, to } from '../site/route.svelte';
  import { duration } from '../site/words';
  import { laneOf } from './lane';
  import { firstCauses } from './stuck.svelte';

  const RACKS_MAX = 12;
  const SCALES_MS = [10, 30, 60, 120, 300, 600, 1200, 1800, 3600].map((it) => it * 1000);
  const LEGEND = {
    network: 'DHCP and loader',
    files: 'Script, kernel and files',
    system: 'The installer or OS runs',
    silence: 'No sign',
  };
  const urgency = Object.keys(STATES);

  const all = $derived((live.machines ?? []).filter((it) => stepsOf(it).length || isOpen(it)));
  const text = $derived(route.query.q ?? '');
  const isUrgentFirst = $derived(route.query.sort === 'urgent');
  const matching = $derived(filtered(all, text));
  const causeOf = firstCauses(() => matching);
  const shown = $derived.by(() => {
    if (!isUrgentFirst) return matching;
    const ranked = matching.map((machine) => ({
      machine,
      rank: urgency.indexOf(causeOf(machine) ? 'held' : stateOf(machine)),
    }));
    return ranked.sort((one, other) => one.rank - other.rank).map((it) => it.machine);
  });
  const racks = $derived([...new Set(all.flatMap((it) => it.labels?.rack ?? []))]);
  const nameWidth = $derived(all.reduce((most, it) => Math.max(most, it.name.length + 2), 12));
  const tick = $derived(Math.ceil(time.now / 5000) * 5000);
  const longest = $derived(
    shown.slice(0, 500).reduce((most, it) => Math.max(most, laneOf(it, tick).at(-1)?.to ?? 0), 0),
  );
  const scale = $derived(SCALES_MS.find((it) => it >= longest) ?? 3600_000);
  const lastNode = (machine: Machine) => machine.steps?.findLast((it) => it.node)?.node;
</script>

<Heading title="Boots">
  {#snippet beside()}<span class="muted">Under way, or in the last hour</span>{/snippet}
  {#if all.length}
    <label class="choice">
      <input
        type="checkbox"
        checked={isUrgentFirst}
        onchange={() => route.go(route.with({ sort: isUrgentFirst ? '' : 'urgent' }))}
      /> Trouble first
    </label>
  {/if}
</Heading>

{#if !live.machines}
  <p class="muted" aria-busy="true">Loading…</p>
{:else if !all.length}
  <Empty
    text="No machine has booted in the last hour. Request an install and power the machine on: its steps appear here."
  >
    <a class="button" href={to(['machines'])}>Go to the machines</a>
  </Empty>
{:else}
  <MachineFilter {all} {shown} />
  <div class="row">
    {#if racks.length > 1}
      {#each racks.slice(0, RACKS_MAX) as rack (rack)}
        {const word = $derived(labelWord('rack', rack))}
        <a
          class="chip"
          aria-current={termsOf(text).some((it) => it.typed === word)}
          href={route.with({ q: text === word ? '' : word })}
        >
          Rack {rack}
        </a>
      {/each}
    {/if}
    <span class="row legend muted" aria-hidden="true">
      {#each Object.entries(LEGEND) as [phase, name] (phase)}<span><i class={phase}></i> {name}</span>{/each}
    </span>
  </div>
  <div class="lanes" style:--name="{nameWidth}ch">
    <Rows label="Boots" items={shown} key={(it) => it.uuid}>
      {#snippet head()}
        <div role="row">
          <span role="columnheader" class="wide">Machine</span>
          <span role="columnheader" class="wide">Status</span>
          <span role="columnheader" class="axis">
            <span>0</span><span>{duration(scale / 2)}</span><span>{duration(scale)}</span>
          </span>
          <span role="columnheader" class="wide">Node</span>
        </div>
      {/snippet}
      {#snippet row(machine)}
        {const lane = $derived(laneOf(machine, time.now))}
        {const state = $derived(stateOf(machine))}
        {const cause = $derived(causeOf(machine))}
        <span role="cell" class="clip">
          <a class="plain" href={to(['machines', machine.name], { tab: 'boot' })}>{machine.name}</a>
        </span>
        <span role="cell" class="two-lines"><MachineState {machine} /></span>
        {#if cause}
          {const text = $derived(`${cause.title}: ${cause.text.replaceAll('`', '')}`)}
          <span role="cell" class="cause clip" title={text}><Status tone={cause.tone} /> {text}</span>
        {:else}
          <span role="cell" class="lane" data-state={state}>
            {#each lane as { step, phase, from, to: end }, at (at)}
              <i
                class={phase}
                style:flex-basis="{((end - from) / scale) * 100}%"
                title="{stepWord(step)}{step.node ? ` by ${step.node}` : ''}, {duration(end - from)}"
              >
                {#if phase === 'silence'}No sign for {duration(end - from)}{/if}
              </i>
            {/each}
            {#if state === 'failed' || machine.install?.phase === 'installed'}<i class="end"></i>{/if}
            <span class="unseen">{lane.map((it) => stepWord(it.step)).join(', ') || 'No step yet'}</span>
          </span>
        {/if}
        <span role="cell" class="wide clip muted">{cause?.request?.node ?? lastNode(machine)}</span>
      {/snippet}
    </Rows>
  </div>
{/if}

<style>
  .lanes {
    --columns: minmax(6rem, var(--name)) minmax(9rem, min(26rem, 30%)) minmax(0, 1fr) 4rem;
  }
  .axis {
    display: flex;
    justify-content: space-between;
  }
  .lane {
    position: relative;
    display: flex;
    gap: 1px;
    height: 1.125rem;
    overflow: hidden;
    background: linear-gradient(var(--line), var(--line)) 50% / 1px 100% no-repeat;
  }
  i {
    flex: 0 1 auto;
    min-width: 0.375rem;
    overflow: hidden;
    border-radius: 2px;
    font-size: 0.75rem;
    font-style: normal;
    line-height: 1rem;
    text-indent: 0.375rem;
    white-space: nowrap;
  }
  .network {
    background: var(--edge);
  }
  .files {
    background: var(--busy);
  }
  .system {
    background: color-mix(in srgb, var(--busy) 38%, var(--page));
  }
  .silence {
    border: 1px dashed var(--late);
    background: var(--late-tint);
    color: var(--late);
  }
  .end {
    flex: none;
    background: var(--good);
  }
  [data-state='failed'] .end {
    width: 1.125rem;
    background: var(--failed);
  }
  .legend {
    gap: 0.25rem 1rem;
    margin-left: auto;
    font-size: 0.8125rem;
  }
  .legend i {
    display: inline-block;
    width: 0.75rem;
    height: 0.75rem;
    vertical-align: -1px;
  }
  @media (max-width: 48rem) {
    .lanes {
      --columns: minmax(0, var(--name)) minmax(5.5rem, 1fr);
    }
    .lane,
    .cause,
    .axis {
      grid-column: 1 / -1;
    }
  }
</style>
