<script lang="ts">
  import { read } from '../../api/request';
  import Causes from '../../change/Causes.svelte';
  import { chosenMachines, handedMachines } from '../../change/choice';
  import Effects from '../../change/Effects.svelte';
  import { install } from '../../change/machines';
  import Outside from '../../change/Outside.svelte';
  import { propose } from '../../change/plan.svelte';
  import AtOnce from '../../parts/AtOnce.svelte';
  import Empty from '../../parts/Empty.svelte';
  import Heading from '../../parts/Heading.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Names from '../../parts/Names.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import { live } from '../../site/live.svelte';
  import { AT_ONCE } from '../../site/power';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { count, some } from '../../site/words';
  import { erasedDisks } from './erased';
  import ParamForm from './ParamForm.svelte';

  const DISKS_SHOWN = 50;
  const KEYS = 'ssh_authorized_keys';
  const linked = new URLSearchParams(location.search).getAll('machine').flatMap((it) => it.match(/[^,\s]+/g) ?? []);
  const handed = handedMachines();
  const names = linked.length ? [...new Set(linked)] : (handed?.names ?? []);
  const choice = handed?.outside && { outside: handed.outside, clear: () => chosenMachines.clear() };
  const may = $derived(session.may('install', 'machines') && names.length > 0);
  const on = ['machine', 'profile', 'param', 'template', 'bootenv', 'medium', 'lock', 'install', 'lifecycle'];
  const bootenvs = query(() => may && (() => read('/bootenvs')), { on: ['bootenv', 'medium'] });
  const systems = $derived(bootenvs.value?.items.filter((it) => it.installs) ?? []);
  const system = $derived(
    systems.find((it) => it.name === route.query.bootenv) ?? (systems.length === 1 ? systems[0] : undefined),
  );
  const bootenv = $derived(system?.name);
  const isReady = $derived(session.isWritable);
  const chosen = new Set(names);
  const controlled = $derived(live.machines?.filter((it) => it.bmc && chosen.has(it.name)) ?? []);
  const mayPower = $derived(controlled.some((it) => session.may('power', 'machines', it)));
  let reinstall = $state(names.length === 1);
  let wantsPower = $state(false);
  let byMedia = $state(false);
  let atOnce = $state(AT_ONCE.usual);
  const isPowered = $derived(mayPower && wantsPower);
  // Each check tries every machine, so many machines are checked less often.
  const restMs = 500 + 20 * names.length;
  const checked = query(
    () => {
      if (!bootenv || !isReady) return undefined;
      const { run } = install(names, { bootenv, reinstall, atOnce: isPowered ? AT_ONCE.usual : undefined, byMedia });
      return () => run({ isDry: true, force: false });
    },
    { on, restMs },
  );
  const media = query(() => may && session.may('write', 'media') && (() => read('/media')), { on: ['medium'] });
  const maySetParams = $derived(session.may('write', 'machines.params') && session.may('read', 'params'));
  const lacksMedia = $derived(
    system?.system &&
      media.value?.items.every((medium) => medium.system !== system.system || !medium.available || medium.outdated),
  );
  let paramForm = $state<{ focus: (name: string) => void; lacks: (name: string) => boolean }>();
  const offersKey = $derived(paramForm?.lacks(KEYS));
  let hasUnsaved = $state(false);
  let disksShown = $state(DISKS_SHOWN);

  function review() {
    if (!bootenv) return;
    const plan = install(names, { bootenv, reinstall, atOnce: isPowered ? atOnce : undefined, byMedia });
    const run: typeof plan.run = async (how) => {
      const outcome = await plan.run(how);
      const groups = how.isDry ? erasedDisks(outcome) : [];
      const erased = groups.map(([words, machines]) => `on ${some(machines)} the installer erases ${words}`);
      return { ...outcome, basis: erased, warnings: [...outcome.warnings, ...(system?.system ? erased : [])] };
    };
    propose({
      ...plan,
      run,
      choice,
      after: () => route.go(names.length > 1 ? to(['boots']) : to(['machines', ...names])),
    });
  }
</script>

<Heading
  title="Install {names.length > 1 ? count(names.length, 'machine') : (names[0] ?? '')}"
  above={['Machines', to(['machines'])]}
/>
<Lacking verb="install" kind="machines" />

{#if !names.length}
  <Empty text="Choose the machines to install in their list.">
    <a class="button primary" href={to(['machines'])}>Go to the machines</a>
  </Empty>
{:else if may}
  <div class="sections narrow">
    {#if names.length > 1}<p><Names {names} most={12} /></p>{/if}
    <Outside names={choice?.outside ?? []} />
    <section class="stack">
      <h2 id="system">OS</h2>
      <Loaded answer={bootenvs}>
        {#if systems.length}
          <div class="systems" role="radiogroup" aria-labelledby="system">
            {#each systems as it (it.name)}
              <label>
                <input
                  type="radio"
                  name="system"
                  checked={it.name === bootenv}
                  onchange={() => route.replace(route.with({ bootenv: it.name, machine: linked.join() }))}
                />
                <span><strong>{it.name}</strong><br /><span class="muted">{it.description ?? ''}</span></span>
              </label>
            {/each}
          </div>
        {:else if !session.may('read', 'bootenvs')}
          <Lacking verb="read" kind="bootenvs" />
        {:else}
          <Empty text="The site has no OS to install yet." command="muster media add image --root">
            <a class="button primary" href={to(['content'])}>Add an OS</a>
          </Empty>
        {/if}
      </Loaded>
    </section>
    {#if system}
      <section class="stack">
        <h2>What is missing</h2>
        {#if isReady}
          <Loaded answer={checked}>
            {#snippet children(outcome)}
              {#if !outcome.refused.length}<Notice
                  tone="good"
                  text={outcome.done.length
                    ? 'Nothing. The install can start.'
                    : 'Nothing, but no machine would be installed.'}
                />{/if}
              <Causes {outcome} />
              {#if offersKey || lacksMedia}
                <div class="row">
                  {#if offersKey}<button onclick={() => paramForm?.focus(KEYS)}>Add an SSH key</button>{/if}
                  {#if lacksMedia}<a class="button" href={to(['content'])}>Add install media</a>{/if}
                </div>
              {/if}
            {/snippet}
          </Loaded>
        {:else}
          <p class="muted">This cannot be checked while the cluster takes no writes.</p>
        {/if}
      </section>
      {#if maySetParams}
        <section class="stack">
          <h2>Params</h2>
          <ParamForm
            bind:this={paramForm}
            {names}
            needed={['install-disk', KEYS]}
            bootenv={system}
            bind:isChanged={hasUnsaved}
          />
        </section>
      {/if}
      <section class="stack">
        <h2>What will be erased</h2>
        {#if names.length > 1}
          <label class="choice">
            <input type="checkbox" bind:checked={reinstall} /> Reinstall the machines that already have {bootenv}
          </label>
        {/if}
        <Effects effects={checked.value?.effects} />
        {#if !system.system}<p class="muted">
            This bootenv is the site's own. The list is correct only if its installer follows <code>install-disk</code>
            and the storage layout.
          </p>{/if}
        {#if checked.value}
          {const groups = $derived(erasedDisks(checked.value))}
          {#if !groups.length}<p class="muted">Nothing, because no machine would be installed.</p>{/if}
          <ul class="list" aria-label="Erased disks">
            {#each groups.slice(0, disksShown) as [words, machines] (words)}<li>
                <Names names={machines} />:
                <Said text={words} />
              </li>{/each}
            {#if groups.length > disksShown}<li>
                <button class="quiet" onclick={() => (disksShown = Infinity)}>
                  Show {count(groups.length - disksShown, 'more choice')} of disks
                </button>
              </li>{/if}
          </ul>
        {/if}
      </section>
      <form class="stack" onsubmit={(event) => (event.preventDefault(), review())}>
        {#if mayPower}
          <label class="choice">
            <input type="checkbox" bind:checked={wantsPower} />
            {names.length > 1
              ? 'Boot them from the network through their BMCs'
              : 'Boot it from the network through its BMC'}
          </label>
          {#if wantsPower}
            <label class="choice"><input type="checkbox" bind:checked={byMedia} /> Use virtual media, not PXE</label>
          {/if}
          {#if wantsPower && names.length > 1}<AtOnce bind:value={atOnce} />{/if}
          {#if wantsPower && controlled.length < names.length}
            <p class="muted">Machines without a BMC are then left out.</p>
          {/if}
        {/if}
        <div class="row">
          <button class="primary" disabled={!isReady || hasUnsaved || !checked.value?.done.length}>Install…</button>
          {#if hasUnsaved}<span class="muted">Save or discard the params first.</span>{/if}
        </div>
      </form>
    {/if}
  </div>
{/if}

<style>
  .systems {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 16rem), 1fr));
    gap: 0.5rem;
  }
  .systems label {
    display: flex;
    gap: 0.5rem;
    padding: 0.5rem 0.75rem;
    border: 1px solid var(--line);
    border-radius: 4px;
    cursor: pointer;
  }
  .systems label:has(:checked) {
    border-color: var(--busy);
    background: var(--chosen);
  }
  .systems input {
    flex: none;
    translate: 0 2px;
  }
</style>
