<!-- Asks what a machine boots from now on. Bootenvs that erase disks are left to the page Install. -->
<script lang="ts">
  import { readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { propose } from '../../change/plan.svelte';
  import Command from '../../parts/Command.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Notice from '../../parts/Notice.svelte';
  import type { Machine } from '../../site/machine';
  import { isSwitching } from '../../site/power';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';
  import { boot } from './plans';

  const OWN = [
    { name: 'local', title: 'Its own disk', about: '' },
    { name: 'hold', title: 'Nothing', about: 'it waits until you choose' },
  ];

  const { machine, wanted, onclose }: { machine: Machine; wanted: string; onclose: () => void } = $props();
  let bootenv = $derived(wanted);
  let restarts = $state(false);
  const bootenvs = query(() => session.may('read', 'bootenvs') && (() => readAll<Schema['Bootenv']>('/bootenvs')), {
    on: ['bootenv', 'medium'],
  });
  const harmless = $derived(bootenvs.value?.items.filter((it) => !it.installs) ?? []);
  const choices = $derived([
    ...OWN,
    ...harmless.map((it) => ({ name: it.name, title: it.name, about: it.description })),
  ]);
  const isOffered = $derived(choices.some((it) => it.name === bootenv));
  const problem = $derived(harmless.find((it) => it.name === bootenv)?.problems?.[0]);
  const mayRestart = $derived(
    Boolean(machine.bmc) && !isSwitching(machine) && session.offers('power', 'machines', machine),
  );
  const review = () => propose({ ...boot(machine.name, bootenv, mayRestart && restarts), after: onclose });
</script>

<Dialog title="What {machine.name} boots" {onclose} onsubmit={review}>
  <div class="stack" role="radiogroup" aria-label="What it boots">
    {#each choices as { name, title, about } (name)}
      <label class="choice">
        <input type="radio" name="bootenv" checked={name === bootenv} onchange={() => (bootenv = name)} />
        <span><strong>{title}</strong> <span class="muted">{about}</span></span>
      </label>
    {/each}
  </div>
  {#if bootenvs.problem}
    <Notice tone="late" text={bootenvs.problem.detail} />
  {:else if problem}
    <Notice tone="late" text={problem} />
  {:else if bootenvs.value && !isOffered && (bootenv === 'rescue' || bootenv === 'discovery')}
    <Notice
      tone="late"
      text="The site has no {bootenv} image yet. It is built on a host of yours, with this command."
    />
    <Command text="sudo muster media add {bootenv}" />
  {/if}
  {#if mayRestart}
    <label class="choice"><input type="checkbox" bind:checked={restarts} /> Restart it now through its BMC</label>
  {/if}
  {#snippet buttons()}<button class="primary" disabled={!isOffered || Boolean(problem)}>Review…</button>{/snippet}
</Dialog>

<style>
  .choice .muted {
    display: block;
  }
</style>
