<script lang="ts" module>
  import { session } from '../site/session.svelte';

  /** The choice outlasts a visit to another page. */
  let picked = $state.raw<Record<string, boolean>>({});
  session.onLeave(() => (picked = {}));
</script>

<script lang="ts">
  import MachineActions from '../change/MachineActions.svelte';
  import Ago from '../parts/Ago.svelte';
  import Empty from '../parts/Empty.svelte';
  import Heading from '../parts/Heading.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import MachineFilter from '../parts/MachineFilter.svelte';
  import MachineState from '../parts/MachineState.svelte';
  import PowerState from '../parts/PowerState.svelte';
  import Rows from '../parts/Rows.svelte';
  import { filtered } from '../site/filter';
  import { live } from '../site/live.svelte';
  import { detailOf, type Machine } from '../site/machine';
  import { route, to } from '../site/route.svelte';
  import { number } from '../site/words';

  const all = $derived(live.machines ?? []);
  const text = $derived(route.query.q ?? '');
  const matching = $derived(filtered(all, text));
  const mayChoose = (['write', 'install', 'power', 'run'] as const).some((it) => session.may(it, 'machines'));
  const hasPower = $derived(all.some((it) => it.bmc));
  let showsChosen = $state(false);
  let last: string | undefined;
  const chosen = $derived(all.filter((it) => picked[it.uuid]));
  const shown = $derived(showsChosen && chosen.length ? chosen : matching);
  const inside = $derived(shown.filter((it) => picked[it.uuid]).length);

  const pick = (machines: Machine[], isChosen: boolean) =>
    (picked = { ...picked, ...Object.fromEntries(machines.map((it) => [it.uuid, isChosen])) });

  /** With Shift, all from the last one to this one. */
  function toggle({ uuid }: Machine, event: MouseEvent) {
    const ends = [uuid, event.shiftKey ? last : uuid]
      .map((it) => shown.findIndex((one) => one.uuid === it))
      .filter((it) => it >= 0);
    pick(shown.slice(Math.min(...ends), Math.max(...ends) + 1), !picked[uuid]);
    last = uuid;
  }
</script>

<Heading title="Machines">
  {#if session.offers('write', 'machines')}<a class="button" href={to(['import'])}>Import a sheet</a>{/if}
  {#if session.offers('write', 'machines') && all.length}<a
      class="button"
      href={to(['objects', 'machines'], { new: 1 })}>Add a machine</a
    >{/if}
</Heading>
{#if !mayChoose}<Lacking verb="write" kind="machines" />{/if}

{#if !live.machines}
  <p class="muted" aria-busy="true">Loading…</p>
{:else if !all.length}
  <Empty
    text="There are no machines yet. A machine has a name and the MAC that it boots from."
    command="muster apply -f site.yaml"
  >
    {#if session.offers('write', 'machines')}<a class="button primary" href={to(['objects', 'machines'], { new: 1 })}
        >Add a machine</a
      >{/if}
  </Empty>
{:else}
  <MachineFilter {all} shown={matching} />
  {#if shown.length}
    <div class="machines" class:mayChoose class:hasPower>
      <Rows label="Machines" items={shown} key={(it) => it.uuid}>
        {#snippet head()}
          <div role="row">
            {#if mayChoose}
              <span role="columnheader"
                ><label class="pick">
                  <span class="unseen">Choose all {shown.length} shown</span>
                  <input
                    type="checkbox"
                    checked={inside === shown.length}
                    indeterminate={inside > 0 && inside < shown.length}
                    onchange={() => pick(shown, inside < shown.length)}
                  />
                </label></span
              >
            {/if}
            <span role="columnheader">Name</span>
            <span role="columnheader">State</span>
            {#each ['Since', ...(hasPower ? ['Power'] : []), 'Address', 'MAC', 'Boots', 'Labels'] as column (column)}<span
                role="columnheader"
                class="wide">{column}</span
              >{/each}
          </div>
        {/snippet}
        {#snippet row(machine)}
          {#if mayChoose}
            <span role="cell" class="first">
              <label class="pick">
                <input
                  type="checkbox"
                  aria-label="Choose {machine.name}"
                  checked={picked[machine.uuid]}
                  onclick={(event) => toggle(machine, event)}
                />
              </label>
            </span>
          {/if}
          <span role="cell" class="clip">
            <a class="plain" href={to(['machines', machine.name])}>{machine.name}</a>
            {#if machine.locked}<span class="muted" title={machine.locked.reason}>· locked</span>{/if}
          </span>
          <span role="cell" class="clip"><MachineState {machine} /></span>
          <span role="cell" class="wide muted"><Ago time={detailOf(machine).since} isBare /></span>
          {#if hasPower}
            <span role="cell" class="wide clip"
              >{#if machine.bmc}<PowerState power={machine.power} />{:else}–{/if}</span
            >
          {/if}
          <span role="cell" class="mono clip">{machine.address ?? '–'}</span>
          <span role="cell" class="mono clip muted"
            >{machine.macs?.[0]}{machine.macs?.length > 1 ? ` +${machine.macs.length - 1}` : ''}</span
          >
          <span role="cell" class="wide clip">{machine.bootenv}</span>
          <span role="cell" class="wide clip muted labels"
            >{#each Object.entries(machine.labels ?? {}) as [name, value] (name)}<span>{name}={value}</span
              >{/each}</span
          >
        {/snippet}
      </Rows>
    </div>
  {:else}
    <Empty text="No machine fits “{text}”."><a class="button" href={route.with({ q: '' })}>Drop the filter</a></Empty>
  {/if}
  {#if chosen.length}
    <section class="row chosen" aria-label="Chosen machines">
      <strong>{number(chosen.length)} chosen</strong>
      {#if showsChosen || inside < chosen.length}
        <button class="quiet" onclick={() => (showsChosen = !showsChosen)}>
          {showsChosen ? 'Back to the filter' : `Show all: ${number(chosen.length - inside)} outside this filter`}
        </button>
      {/if}
      <MachineActions machines={chosen} />
      <button class="quiet" onclick={() => ([picked, showsChosen] = [{}, false])}>Clear</button>
    </section>
  {/if}
{/if}

<style>
  .machines {
    --columns: var(--pick,) minmax(6rem, 12rem) minmax(7rem, 15rem) 3.5rem var(--power,) minmax(5rem, 7.5rem)
      minmax(5rem, 10rem) minmax(3rem, 8rem) minmax(3rem, 1fr);
  }
  .mayChoose {
    --pick: 1.5rem;
  }
  .hasPower {
    --power: minmax(5rem, 11rem);
  }
  .pick {
    display: grid;
    place-items: center;
    width: 1.5rem;
    height: 1.5rem;
  }
  .labels span {
    margin-right: 0.75rem;
  }
  .chosen {
    position: sticky;
    bottom: 0.5rem;
    z-index: 1;
    width: fit-content;
    padding: 0.5rem 1rem;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--page);
    box-shadow: 0 4px 16px #0004;
  }
  @media (max-width: 48rem) {
    .machines {
      --columns: var(--pick,) minmax(0, 2fr) minmax(0, 3fr);
    }
    .first {
      grid-row: span 2;
    }
  }
</style>
