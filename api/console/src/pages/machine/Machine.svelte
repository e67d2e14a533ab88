<script lang="ts">
  import kinds from 'virtual:kinds';
  import { read } from '../../api/request';
  import type { Fields } from '../../api/types';
  import MachineActions from '../../change/MachineActions.svelte';
  import { propose } from '../../change/plan.svelte';
  import BringBack from '../../edit/BringBack.svelte';
  import History from '../../edit/History.svelte';
  import ObjectEditor from '../../edit/ObjectEditor.svelte';
  import { remove } from '../../edit/objects';
  import Stored from '../../edit/Stored.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Heading from '../../parts/Heading.svelte';
  import HealthState from '../../parts/HealthState.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import MachineState from '../../parts/MachineState.svelte';
  import Notice from '../../parts/Notice.svelte';
  import PowerState from '../../parts/PowerState.svelte';
  import Tabs from '../../parts/Tabs.svelte';
  import { HEALTH_FRESHNESS, isFaulty } from '../../site/health';
  import { lifecycleOf } from '../../site/lifecycle';
  import { live } from '../../site/live.svelte';
  import { isOpen, type Machine } from '../../site/machine';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import Jobs from '../jobs/Jobs.svelte';
  import Agent from './Agent.svelte';
  import BootDialog from './BootDialog.svelte';
  import Claim from './Claim.svelte';
  import Files from './Files.svelte';
  import Health from './Health.svelte';
  import Interfaces from './Interfaces.svelte';
  import Inventory from './Inventory.svelte';
  import OutOfService from './OutOfService.svelte';
  import Overview from './Overview.svelte';
  import Params from './Params.svelte';
  import RenameDialog from './RenameDialog.svelte';
  import Run from './Run.svelte';
  import SerialConsole from './SerialConsole.svelte';
  import Storage from './Storage.svelte';

  const TABS = [
    'summary',
    'boot',
    'console',
    'files',
    'params',
    'hardware',
    'network',
    'storage',
    'health',
    'jobs',
    'history',
    'edit',
  ];
  const { name }: { name: string } = $props();
  const kind = kinds.find((it) => it.plural === 'machines');
  const tab = $derived(TABS.find((it) => it === route.query.tab) ?? 'summary');
  const isOverview = $derived(tab === 'summary' || tab === 'boot');
  const on = (): string[] => [uuid || 'machine', 'bootenv', 'profile', 'param', 'template', 'medium'];
  // The UUID finds the machine after a rename, and the name finds one that was deleted and added again.
  const key = (): string => (live.machines?.some((known) => known.uuid === uuid) ? uuid : name);
  const stored = query(() => () => read('/machines/{key}', { $: key() }), { on });
  const uuid = $derived(stored.value?.uuid ?? '');
  const present = $derived(stored.value?.name ?? name);
  const listed = $derived(live.machines?.find((it) => it.name === present));
  const timeline = query(() => uuid && (() => read('/machines/{key}/timeline', { $: uuid })), { on });
  const machine = $derived<Machine | undefined>(
    stored.value && {
      ...stored.value,
      ...lifecycleOf(listed),
      uuid,
      address: listed?.address,
      addresses6: listed?.addresses6,
      power: listed?.power,
      run: listed?.run,
      in_use: listed?.in_use,
      steps: timeline.value?.items,
    },
  );
  const hasBmc = $derived(Boolean(machine?.bmc && !machine.bmc.driver));
  const storedHealth = query(
    () => hasBmc && uuid && (() => read('/machines/{key}/health', { $: uuid })),
    HEALTH_FRESHNESS,
  );
  // The tab Health puts a fresh answer of the BMC here.
  let health = $derived(storedHealth.value);
  /** The bootenv with which the choice of what it boots has opened. */
  let wanted = $state<string>();
  const mayBoot = $derived(
    machine && !machine.locked && !isOpen(machine) && session.offers('write', 'machines.bootenv', machine),
  );
  const onboot = $derived(mayBoot ? (bootenv: string) => void (wanted = bootenv) : undefined);
  let isRenaming = $state(false);

  $effect(() => {
    // The page of the new name begins anew.
    if (present !== name && !route.isUnsaved) route.replace(to(['machines', present], route.query));
  });
</script>

{#snippet more()}
  {#if onboot && machine?.bootenv === 'rescue'}
    <button onclick={() => onboot('local')}>Leave rescue…</button>
  {:else if onboot}
    <button onclick={() => onboot('rescue')}>Boot rescue…</button>
  {/if}
  {#if machine && !machine.locked && session.offers('write', 'machines.*', machine)}
    <button onclick={() => (isRenaming = true)}>Rename…</button>
  {/if}
{/snippet}

<Heading title={present} above={['Machines', to(['machines'])]}>
  {#snippet beside()}
    {#if machine}<span role="status" aria-label="State"><MachineState {machine} /></span>{/if}
    {#if isFaulty(health)}
      <span role="status" aria-label="Health">
        <HealthState level={health?.status} faults={health?.faults} suffix=": hardware fault" />
      </span>
    {/if}
    {#if machine?.bmc}<span role="status" aria-label="Power"><PowerState power={machine.power} /></span>{/if}
  {/snippet}
  {#if machine}<MachineActions machines={[machine]} {more} />{/if}
  {#if stored.problem?.status === 404 && route.isUnsaved && kind}
    <BringBack {kind} key={name} />
  {:else if stored.problem?.status === 404 && session.offers('write', 'machines.*')}
    <a class="button" href={to(['objects', 'machines', name])}>Look for a deleted machine</a>
  {/if}
</Heading>

{#if isRenaming}<RenameDialog name={present} onclose={() => (isRenaming = false)} />{/if}

{#if machine && wanted !== undefined}<BootDialog {machine} {wanted} onclose={() => (wanted = undefined)} />{/if}

<Stored one="machine" answer={stored}>
  {#snippet children(value)}
    {const mayWrite = $derived(session.may('write', 'machines', value) && !value.locked)}
    {const canWrite = $derived(mayWrite && session.isWritable && !!stored.value)}
    {const canSetParams = $derived(
      canWrite && session.may('write', 'machines.params', value) && session.may('read', 'params'),
    )}
    {#if tab === 'edit' || !session.may('install', 'machines', value)}<Lacking
        verb="write"
        kind="machines"
        thing={value}
      />{/if}
    {#if value.locked}
      <Notice tone="off">
        Locked by {value.locked.by}
        <Ago time={value.locked.at} />{value.locked.reason ? `: ${value.locked.reason}` : ''}
      </Notice>
    {/if}
    {#if listed?.maintenance}<OutOfService title="In maintenance" note={listed.maintenance} />{/if}
    {#if listed?.retired}<OutOfService title="Retired" note={listed.retired} />{/if}
    {#if value.claim}<Claim claim={value.claim} />{/if}
    {#if listed?.run}<Run name={value.name} run={listed.run} />{/if}
    {#if !isOverview}
      {#each value.problems ?? [] as text (text)}<Notice tone="late" {text} />{/each}
    {/if}
    <Tabs tabs={TABS} chosen={tab} />
    {#if isOverview && machine && uuid}
      <Overview
        {machine}
        {tab}
        {health}
        profiles={value.profiles ?? []}
        problems={value.problems ?? []}
        {on}
        {onboot}
      />
    {:else if tab === 'console' && uuid}
      {#key uuid}<SerialConsole {uuid} name={value.name} />{/key}
    {:else if tab === 'files'}
      <Files name={value.name} bootenv={value.install?.bootenv} {on} />
    {:else if tab === 'params'}
      <Params name={value.name} {on} canWrite={canSetParams} />
    {:else if tab === 'hardware'}
      <Inventory name={value.name} {on} {onboot} />
    {:else if tab === 'network'}
      <Interfaces name={value.name} {on} />
    {:else if tab === 'storage'}
      <Storage name={value.name} {on} canWrite={canSetParams} />
    {:else if tab === 'health' && machine}
      {#key machine.uuid}<Health {machine} {storedHealth} bind:health />{/key}
    {:else if tab === 'jobs'}
      <Agent machine={value} {on} />
      <h2>Jobs</h2>
      <Jobs machine={name} />
    {:else if tab === 'history' && kind}
      <History {kind} key={value.name} canWrite={canWrite && session.may('write', 'machines.*', value)} />
    {:else if tab === 'edit' && kind}
      <ObjectEditor {kind} stored={value as Fields} {mayWrite} {canWrite} />
      {#if machine && session.offers('delete', 'machines', value) && !value.locked}
        <p>
          <button onclick={() => propose({ ...remove(kind, value.name), after: () => route.go(to(['machines'])) })}>
            Delete this machine…
          </button>
        </p>
      {/if}
    {/if}
  {/snippet}
</Stored>

<style>
  [role='status'] {
    margin-right: 0.75rem;
  }
</style>
