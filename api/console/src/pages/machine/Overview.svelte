<!-- The tabs Summary and Boot. Both begin with what keeps the machine from booting. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Ago from '../../parts/Ago.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import type { Health } from '../../site/health';
  import { detailOf, isOpen, stateOf, usesOf, type Machine } from '../../site/machine';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';
  import { causesOf, type Cause } from '../../site/why';
  import { readCards } from '../stuck.svelte';
  import Details from './Details.svelte';
  import Dhcp from './Dhcp.svelte';
  import LastScreen from './LastScreen.svelte';
  import NextBoot from './NextBoot.svelte';
  import Power from './Power.svelte';
  import Summary from './Summary.svelte';
  import Timeline from './Timeline.svelte';
  import Why from './Why.svelte';

  interface Props {
    machine: Machine;
    tab: string;
    health?: Health;
    profiles: string[];
    /** What is wrong with the object. */
    problems: string[];
    on: () => string[];
    /** Opens the choice of what it boots, if that is allowed. */
    onboot?: (bootenv: string) => void;
  }

  const { machine, tab, health, profiles, problems, on, onboot }: Props = $props();
  const { uuid, install } = $derived(machine);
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
  // The plan and the object both tell of a template that does not render.
  const others = $derived(problems.filter((text) => !ofBoot.some((cause) => text.endsWith(cause.text))));
  const causes = $derived(isExplained ? ofBoot : [...ofBoot, ...others.map(causeOf)]);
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
    {#if !report.value?.body || report.value.at !== install.ended_at}<Said text="{install.why ?? ''}." />{/if}
    {#if report.value?.body && report.value.at >= install.ordered_at}<pre class="why">{report.value.body}</pre>{/if}
  </Notice>
  {#if machine.bmc && !machine.bmc.driver && session.may('console', 'machines', machine)}<LastScreen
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

{#if tab === 'summary'}
  <div class="columns">
    <div class="sections">
      <Summary {machine} {health} {on} />
      <Details {machine} {profiles} />
    </div>
    <div class="sections">
      <Power {machine} {on} />
      {#if isOpen(machine) || hasFailedInstall}<Timeline {machine} causes={ofBoot} />{/if}
    </div>
  </div>
{:else}
  <div class="columns">
    <div class="stack">
      <Timeline {machine} causes={ofBoot} />
      {#if cards.value?.length}
        <Dhcp cards={cards.value} />
      {:else if cards.problem}
        <p class="muted">Whether DHCP has refused it is not known. <Said text={cards.problem.detail} /></p>
      {:else if cards.value && isOpen(machine)}
        <p class="muted">Whether DHCP has refused it is not known: your role does not see leases.</p>
      {/if}
    </div>
    <div class="sections">
      <NextBoot {plan} onchange={onboot && (() => onboot(machine.bootenv))} />
      {#if report.value && !(hasFailedInstall && report.value.at >= (install?.ordered_at ?? ''))}
        <section class="stack">
          <h2>Last report <span class="muted since"><Ago time={report.value.at} /></span></h2>
          <pre>{report.value.body || '(empty)'}</pre>
        </section>
      {/if}
    </div>
  </div>
{/if}

<style>
  .why {
    margin-top: 0.5rem;
    background: var(--page);
  }
  .since {
    font-size: 0.875rem;
    font-weight: 400;
  }
</style>
