<script lang="ts">
  import { onMount } from 'svelte';
  import { chosenMachines } from '../change/choice';
  import MachineActions from '../change/MachineActions.svelte';
  import { remove } from '../change/machines';
  import { propose, review } from '../change/plan.svelte';
  import Ago from '../parts/Ago.svelte';
  import Chosen from '../parts/Chosen.svelte';
  import DataTable from '../parts/DataTable.svelte';
  import Empty from '../parts/Empty.svelte';
  import Heading from '../parts/Heading.svelte';
  import HealthState from '../parts/HealthState.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import MachineFilter from '../parts/MachineFilter.svelte';
  import MachineState from '../parts/MachineState.svelte';
  import PowerState from '../parts/PowerState.svelte';
  import { detailed } from '../site/details.svelte';
  import { filtered, needsHostNames, type Detailed } from '../site/filter';
  import { isFaulty } from '../site/health';
  import { live } from '../site/live.svelte';
  import { detailOf } from '../site/machine';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { number } from '../site/words';
  import { columnsOf, listedDetail, pairsOf } from './machines/columns';
  import Expected from './machines/Expected.svelte';
  import { groupingsOf } from './machines/groups';

  const site = detailed(() => needsHostNames(route.query.q ?? ''));
  const all = $derived(site.machines ?? []);
  const text = $derived(route.query.q ?? '');
  const matching = $derived(filtered(all, text));
  const mayChoose = $derived(
    (['write', 'delete', 'install', 'power', 'run'] as const).some((it) => session.may(it, 'machines')) ||
      session.may('release', 'pooled'),
  );
  const mayAdd = $derived(session.offers('write', 'machines.*'));
  const hasPower = $derived(all.some((it) => it.bmc));
  const hasPools = $derived(all.some((it) => it.claim));
  const hasHealth = $derived(all.some((machine) => machine.health));
  const hasFaults = $derived(all.some((machine) => isFaulty(machine.health)));
  const lockedLength = $derived(all.reduce((most, it) => Math.max(most, it.locked ? it.name.length : 0), 0));
  const columns = $derived(
    columnsOf(
      { name, state: stateCell, since, power, health, macs, labels },
      { hasPower, hasPools, hasHealth, hasFaults, lockedLength },
    ),
  );

  const key = (it: Detailed) => it.uuid;
  const chosen = $derived(chosenMachines.of(all, key));
  const outside = $derived.by(() => {
    const inside = new Set(chosenMachines.of(matching, key));
    return chosen.filter((it) => !inside.has(it)).map((it) => it.name);
  });
  const mayDelete = $derived(chosen.some((it) => !it.locked && session.offers('delete', 'machines', it)));
  let showsChosen = $state(false);
  const shown = $derived(showsChosen ? chosen : matching);

  // Whoever searches anew, or has nothing chosen any more, wants the list again.
  const isNothingChosen = $derived(!chosen.length);
  $effect(() => {
    void [text, isNothingChosen];
    showsChosen = false;
  });

  // Each plan that is made on this page is for the chosen machines.
  onMount(() => {
    review.choice = () => ({ outside, clear: () => chosenMachines.clear() });
    return () => (review.choice = undefined);
  });
</script>

{#snippet name(machine: Detailed)}
  <a class={['plain', { locked: machine.locked }]} href={to(['machines', machine.name])}>{machine.name}</a>
  {#if machine.locked}<span class="muted" title={machine.locked.reason}>· locked</span>{/if}
{/snippet}
{#snippet stateCell(machine: Detailed)}<MachineState {machine} detail={listedDetail(machine)} />{/snippet}
{#snippet since(machine: Detailed)}
  {const time = $derived(detailOf(machine).since)}
  <span class="muted">
    {#if time}<Ago {time} isBare />{:else}–{/if}
  </span>
{/snippet}
{#snippet power(machine: Detailed)}{#if machine.bmc}<PowerState power={machine.power} />{:else}–{/if}{/snippet}
{#snippet health(machine: Detailed)}
  {#if machine.health}<span title={machine.health.faults.join(', ')}>
      <HealthState level={machine.health.status} />
    </span>{:else}–{/if}
{/snippet}
{#snippet macs(machine: Detailed)}
  <span class="muted">{machine.macs?.[0]}{machine.macs?.length > 1 ? ` +${machine.macs.length - 1}` : ''}</span>
{/snippet}
{#snippet labels(machine: Detailed)}
  {#each pairsOf(machine) as label (label)}<span class="muted label">{label}</span>{/each}
{/snippet}

<Heading title="Machines">
  {#if mayAdd}<a class="button" href={to(['import'])}>Import a spreadsheet</a>{/if}
  {#if mayAdd && all.length}<a class="button" href={to(['objects', 'machines'], { new: 1 })}> Add a machine </a>{/if}
</Heading>
{#if !mayChoose}<Lacking verb="write" kind="machines" />{/if}
<Expected />

{#if !live.machines}
  <p class="muted" aria-busy="true">Loading…</p>
{:else if !all.length && !session.may('write', 'machines.*')}
  <Empty text="There are no machines that you may see.">
    {#if session.may('claim', 'pools')}<a class="button primary" href={to(['pools'])}>Claim from a pool</a>{/if}
  </Empty>
{:else if !all.length}
  <Empty
    text="There are no machines yet. A machine has a name and the MAC that it boots from."
    command="muster machines add NAME --mac MAC"
  >
    {#if mayAdd}<a class="button primary" href={to(['objects', 'machines'], { new: 1 })}> Add a machine </a>{/if}
  </Empty>
{:else}
  <DataTable
    id="machines"
    label="Machines"
    items={shown}
    {key}
    {columns}
    groupings={groupingsOf(all)}
    selection={mayChoose ? chosenMachines : undefined}
  >
    <MachineFilter {all} shown={matching} />
  </DataTable>
  {#if !shown.length && site.isReading}
    <p class="muted" aria-busy="true">Searching…</p>
  {:else if !shown.length}
    <Empty text="No machine fits “{text}”."><a class="button" href={route.with({ q: '' })}>Drop the filter</a></Empty>
  {/if}
  {#if chosen.length}
    <Chosen many={chosen.length} onclear={() => chosenMachines.clear()}>
      {#if showsChosen || outside.length}
        <button class="quiet" onclick={() => (showsChosen = !showsChosen)}>
          {showsChosen ? 'Back to the filter' : `Show all: ${number(outside.length)} outside this filter`}
        </button>
      {/if}
      <MachineActions machines={chosen} />
      {#if mayDelete}<button onclick={() => propose(remove(chosen.map((it) => it.name)))}>Delete…</button>{/if}
    </Chosen>
  {/if}
{/if}

<style>
  /* The name and its mark are two things, and no sentence with a link in it. */
  .locked {
    display: inline-block;
  }
  .label {
    margin-right: 0.75rem;
  }
</style>
