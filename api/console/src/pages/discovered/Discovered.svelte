<!-- The machines that nobody has accepted. All that they say of themselves is untrusted text. -->
<script lang="ts">
  import { readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { propose, type Plan } from '../../change/plan.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Chosen from '../../parts/Chosen.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Empty from '../../parts/Empty.svelte';
  import Hardware from '../../parts/Hardware.svelte';
  import Heading from '../../parts/Heading.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Said from '../../parts/Said.svelte';
  import { Selection } from '../../parts/selection.svelte';
  import Status from '../../parts/Status.svelte';
  import { joined, modelOf, portsOf, summaryOf } from '../../site/hardware';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';
  import Accept from './Accept.svelte';
  import MarksDialog from './MarksDialog.svelte';
  import { acceptAll, forget, ignore, ignoreAll } from './plans';
  import Unknown from './Unknown.svelte';

  type Found = Schema['Discovered'];

  const PAGE = 200;
  let most = $state(PAGE);
  const list = query(
    () => {
      const wanted = most;
      return () => readAll<Found>('/discovered', { limit: PAGE }, wanted);
    },
    // Why a machine waits also depends on the rules, and on the machines that are known.
    { on: ['discovered', 'rule', 'expected', 'machine'], everyMs: 60_000, restMs: 1000, keeps: true },
  );
  let accepting = $state.raw<Found>();
  let opened = $state.raw<Found>();
  let showsMarks = $state(false);

  const selection = new Selection();
  // A machine that has left the list is not ticked when it comes back.
  const key = (it: Found) => `${it.mac} ${it.found_at}`;
  const mayChoose = $derived(session.may('write', 'machines.*'));
  const waiting = $derived(list.value?.items.filter((it) => !it.ignored) ?? []);
  const chosen = $derived(selection.of(waiting, key));
  const proposeForChosen = (plan: Plan) =>
    propose({ ...plan, choice: { outside: [], clear: () => selection.clear() } });
</script>

<Heading title="Discovered">
  {#if session.may('admin', 'cluster')}
    <button onclick={() => (showsMarks = true)}>Former MACs and serials…</button>
  {/if}
</Heading>
<Lacking verb="write" kind="machines" />

<Unknown />

<h2>Discovered machines</h2>
<Loaded answer={list}>
  {#snippet children({ items, isWhole })}
    {#if items.length}
      {#if mayChoose && waiting.length}
        <label class="choice">
          <input
            type="checkbox"
            checked={chosen.length === waiting.length}
            indeterminate={chosen.length > 0 && chosen.length < waiting.length}
            onchange={() => selection.set(waiting.map(key), chosen.length < waiting.length)}
          />
          Choose all {waiting.length} shown that wait
        </label>
      {/if}
      <ul class="list to-do" aria-label="Discovered machines">
        {#each items.toSorted((one, other) => Number(one.ignored) - Number(other.ignored)) as it (it.mac)}
          {const { mac, hardware, ignored } = $derived(it)}
          <li>
            {#if mayChoose && !ignored}
              <input
                type="checkbox"
                aria-label="Choose {mac}"
                checked={selection.has(key(it))}
                onchange={(event) => selection.set([key(it)], event.currentTarget.checked)}
              />
            {:else}
              <Status tone={ignored ? 'off' : 'unknown'} />
            {/if}
            <div class="row grow">
              <div class="about">
                <p>
                  <strong class="mono">{mac}</strong>
                  {joined([modelOf(hardware), hardware.serial], ' · ')}
                </p>
                <p class="muted">
                  {joined([it.name, it.address6 ?? it.address, summaryOf(hardware), portsOf(hardware)], ' · ')} · found <Ago
                    time={it.found_at}
                  />
                </p>
                <p>
                  {#if ignored}Ignored. It boots its own disk.{:else}<Said text="It waits: {it.why}." />{/if}
                </p>
              </div>
              <button class="quiet" onclick={() => (opened = it)}>Show hardware</button>
              {#if session.offers('write', 'machines.*')}
                <button onclick={() => (accepting = it)}>Accept…</button>
                <button onclick={() => propose(ignored ? forget(mac) : ignore(mac))}>
                  {ignored ? 'Forget…' : 'Ignore…'}
                </button>
              {/if}
            </div>
          </li>
        {/each}
      </ul>
      {#if !isWhole}<p><button onclick={() => (most += PAGE)}>Show more</button></p>{/if}
    {:else}
      <Empty
        text="No machine waits to be accepted. On a subnet that has discovery enabled, a machine that nobody knows boots a small Linux and appears here."
        command="muster media add discovery"
      />
    {/if}
  {/snippet}
</Loaded>

{#if chosen.length}
  <Chosen many={chosen.length} onclear={() => selection.clear()}>
    {#if session.isWritable}
      <button onclick={() => proposeForChosen(acceptAll(chosen))}>Accept the chosen…</button>
      <button onclick={() => proposeForChosen(ignoreAll(chosen.map((it) => it.mac)))}>Ignore the chosen…</button>
    {/if}
  </Chosen>
{/if}
{#if accepting}<Accept found={accepting} onclose={() => (accepting = undefined)} />{/if}
{#if showsMarks}<MarksDialog onclose={() => (showsMarks = false)} />{/if}
{#if opened}
  <Dialog title="What {opened.mac} says of itself" onclose={() => (opened = undefined)}>
    <Hardware hardware={opened.hardware} />
  </Dialog>
{/if}

<style>
  li > input {
    margin-right: 0.125rem;
    translate: 0 2px;
  }
  strong {
    margin-right: 0.5rem;
  }
  .about {
    flex: 1 1 24rem;
    min-width: 0;
  }
</style>
