<!-- Where a machine is in its boot, why it has failed, and what it would get now. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Ago from '../../parts/Ago.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import { labelWord } from '../../site/filter';
  import { detailOf, installedOs, isOpen, stateOf, usesOf, type Machine } from '../../site/machine';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { causesOf, type Cause } from '../../site/why';
  import { readCards } from '../stuck.svelte';
  import Dhcp from './Dhcp.svelte';
  import LastScreen from './LastScreen.svelte';
  import Power from './Power.svelte';
  import Timeline from './Timeline.svelte';
  import Why from './Why.svelte';

  interface Props {
    machine: Machine;
    profiles: string[];
    /** What is wrong with the object. */
    problems: string[];
    on: () => string[];
    /** Opens the choice of what it boots, if that is allowed. */
    onboot?: (bootenv: string) => void;
  }

  const { machine, profiles, problems, on, onboot }: Props = $props();
  const { uuid, install, disk } = $derived(machine);
  const state = $derived(stateOf(machine));
  const hasFailedInstall = $derived(install?.phase === 'failed' && (state === 'failed' || state === 'maintenance'));
  const hasReported = $derived(machine.steps?.some((it) => it.fact === 'reported'));
  const report = query(() => hasReported && (() => read('/machines/{key}/report', { $: uuid })), { on: () => on() });
  const plan = query(() => () => read('/boot/explain', { machine: uuid }), { on: () => on(), restMs: 1000 });
  const macs = $derived(machine.macs?.join() ?? '');
  // No event tells of a request that DHCP has refused.
  const cards = query(() => macs && (() => readCards(macs.split(','))), {
    on: () => [uuid, 'subnet', 'subnet6', 'reservation'],
    everyMs: 5000,
    restMs: 1000,
    isCostly: true,
  });
  const ofBoot = $derived(causesOf(machine, cards.value ?? [], plan.value, cards.readAt));
  // The problems then mostly repeat the reason, so they are folded away.
  const isExplained = $derived(['no_bootenv', 'no_medium', 'unavailable'].includes(plan.value?.reason_code ?? ''));
  const causeOf = (text: string): Cause => ({ tone: 'late', title: 'It has a problem', text });
  const causes = $derived(isExplained ? ofBoot : [...ofBoot, ...problems.map(causeOf)]);
  const TARGETS = {
    local: 'Its own disk',
    hold: 'Nothing: it waits',
    install: 'The installer',
    bootenv: 'The bootenv',
  };
</script>

<Why {machine} {causes} onboot={onboot && (() => onboot('local'))} />
{#if isExplained && problems.length}
  <details>
    <summary>All problems of this machine ({problems.length})</summary>
    {#each problems as text (text)}<p><Said {text} /></p>{/each}
  </details>
{/if}
{#if hasFailedInstall && install}
  <Notice tone="failed">
    <strong>The install of {install.bootenv} failed <Ago time={install.ended_at} />.</strong>
    <Said text="{install.why ?? ''}." />
    {#if report.value?.body && report.value.at >= install.ordered_at}<pre class="why">{report.value.body}</pre>{/if}
  </Notice>
  {#if machine.bmc && !machine.bmc.driver && (session.may('console', 'machines', machine) || session.may('console', 'pools'))}<LastScreen
      uuid={machine.uuid}
    />{/if}
{:else if state === 'suspended' && install}
  <Notice tone="late">
    <strong>The install of {install.bootenv} is suspended.</strong>
    It was requested before a restore, and may have finished since the backup. Request it again, or cancel it.
  </Notice>
{:else if state === 'late' && !ofBoot.length}
  <Notice tone="late">
    <strong>The last sign of this machine came <Ago time={detailOf(machine).since} />.</strong>
    It began to boot and has not been heard from since. See its console.
  </Notice>
{:else if usesOf(machine).length && !machine.claim}
  <Notice tone="good"><strong>In use:</strong> <Said text="{usesOf(machine).join(', ')}." /></Notice>
{/if}

<div class="columns">
  <div class="stack">
    <Timeline {machine} isHindered={ofBoot.length > 0} />
    {#if cards.value?.length}
      <Dhcp cards={cards.value} />
    {:else if cards.problem}
      <p class="muted">Whether DHCP has refused it is not known. <Said text={cards.problem.detail} /></p>
    {:else if cards.value && isOpen(machine)}
      <p class="muted">Whether DHCP has refused it is not known: your role does not see leases.</p>
    {/if}
  </div>
  <div class="sections">
    <Power {machine} {on} />
    <section class="stack">
      <h2>If it booted now</h2>
      <Loaded answer={plan}>
        {#snippet children(it)}
          <dl>
            <dt>Boots</dt>
            <dd>
              {TARGETS[it.target]}
              {#if it.bootenv && it.target !== 'local' && it.target !== 'hold'}<a
                  href={to(['objects', 'bootenvs', it.bootenv])}>{it.bootenv}</a
                >{/if}
              {#if onboot}<button class="quiet" onclick={() => onboot(machine.bootenv)}>Change…</button>{/if}
            </dd>
            <dt>Because</dt>
            <dd><Said text={[it.rule, it.reason].filter(Boolean).join('; ')} /></dd>
            {#each it.dhcp_notes ?? [] as note (note.text)}
              <dt>DHCP</dt>
              <dd><Said text={note.text} /></dd>
            {/each}
            {#if it.architecture}<dt>Architecture</dt>
              <dd>{it.architecture} <span class="muted">({it.architecture_reason})</span></dd>{/if}
            {#if it.uefi_loader}<dt>UEFI loader</dt>
              <dd>{it.uefi_loader} <span class="muted">({it.uefi_loader_reason})</span></dd>{/if}
            {#if it.virtual_media_url}<dt>Virtual media</dt>
              <dd><Said text={it.virtual_media_problem ?? it.virtual_media_url} /></dd>{/if}
          </dl>
          {#if it.kernel}
            <details>
              <summary>Kernel and arguments</summary>
              <dl>
                <dt>Kernel</dt>
                <dd class="mono">{[it.kernel, ...(it.initrds ?? [])].map((file) => file.path).join(', ')}</dd>
                {#if it.kernel_args}<dt>Arguments</dt>
                  <dd class="mono">{it.kernel_args}</dd>{/if}
                {#if it.kernel_args_withheld}<dt>Arguments</dt>
                  <dd class="muted"><Said text={it.kernel_args_withheld} /></dd>{/if}
                {#each Object.entries(it.kernel_args_held_by ?? {}) as [loader, why] (loader)}
                  <dt>Not by {loader}</dt>
                  <dd><Said text={String(why)} /></dd>
                {/each}
              </dl>
            </details>
          {/if}
        {/snippet}
      </Loaded>
    </section>
    {#if report.value && !(hasFailedInstall && report.value.at >= (install?.ordered_at ?? ''))}
      <section class="stack">
        <h2>Its last report <span class="muted since"><Ago time={report.value.at} /></span></h2>
        <pre>{report.value.body || '(empty)'}</pre>
      </section>
    {/if}
    <section class="stack">
      <h2>About it</h2>
      <dl>
        {#if disk}
          <dt>OS disk</dt>
          <dd>
            {installedOs(machine) ?? disk.contents.replace('_', ' ')}
            {#if disk.since}<span class="muted">· <Ago time={disk.since} /></span>{/if}
          </dd>
        {/if}
        {#if install}
          <dt>Install</dt>
          <dd>
            {install.bootenv}, requested by {install.ordered_by}
            <Ago time={install.ordered_at} />;
            {isOpen(machine) ? `attempt ${install.attempt} of ${install.attempts}` : install.phase}
          </dd>
          {#if install.erases?.length}<dt>Erases</dt>
            <dd>
              {#each install.erases as disk, at (at)}<p>{disk}</p>{/each}
            </dd>{/if}
        {/if}
        {#if machine.address || !machine.addresses6?.length}
          <dt>Address</dt>
          <dd class="mono">
            {#if machine.address && session.may('read', 'subnets')}<a
                href={to(['addresses'], { address: machine.address })}>{machine.address}</a
              >{:else}{machine.address ?? (session.may('read', 'leases') ? '–' : 'Your role does not see leases.')}{/if}
          </dd>
        {/if}
        {#if machine.addresses6?.length}
          <dt>IPv6 address</dt>
          <dd class="mono">
            {#each machine.addresses6 as address (address)}<p>{address}</p>{/each}
          </dd>
        {/if}
        <dt>MACs</dt>
        <dd class="mono">{machine.macs?.join(', ')}</dd>
        <dt>Labels</dt>
        <dd class="row">
          {#each Object.entries(machine.labels ?? {}) as [name, value] (name)}
            <a class="chip" href={to(['machines'], { q: labelWord(name, value) })}>{name}={value}</a>
          {:else}–{/each}
        </dd>
        <dt>Profiles</dt>
        <dd class="row">
          {#each profiles as it (it)}<a class="chip" href={to(['objects', 'profiles', it])}>{it}</a>{:else}–{/each}
        </dd>
        <dt>UUID</dt>
        <dd class="mono">{uuid}</dd>
      </dl>
    </section>
  </div>
</div>

<style>
  .why {
    margin-top: 0.5rem;
    background: var(--page);
  }
  .since {
    font-size: 0.875rem;
    font-weight: 400;
  }
  dl {
    align-items: baseline;
  }
</style>
