<!-- The BIOS settings of a machine, which are read only on request, and its firmware updates. -->
<script lang="ts">
  import { problemOf, read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { applyBios, confirmFlashEnded } from '../../change/firmware';
  import FirmwareDialog from '../../change/FirmwareDialog.svelte';
  import { propose } from '../../change/plan.svelte';
  import Notice from '../../parts/Notice.svelte';
  import type { Machine } from '../../site/machine';
  import { isSwitching } from '../../site/power';
  import { count, line } from '../../site/words';

  const { machine }: { machine: Machine } = $props();
  let settings = $state.raw<Schema['BiosSetting'][]>();
  let isReading = $state(false);
  let showsAll = $state(false);
  let isUpdating = $state(false);
  let failure = $state('');
  const differing = $derived(settings?.filter((setting) => setting.differs) ?? []);
  const shown = $derived(settings?.filter((setting) => showsAll || setting.differs || setting.pending != null) ?? []);
  const isIdle = $derived(!machine.locked && !isSwitching(machine) && !machine.power?.may_flash);

  async function readSettings() {
    [isReading, failure, settings] = [true, '', undefined];
    try {
      settings = (await read('/machines/{key}/bios', { $: machine.uuid })).settings;
    } catch (error) {
      failure = problemOf(error).detail;
    }
    isReading = false;
  }

  const apply = () => propose({ ...applyBios(machine.name), after: () => (settings = undefined) });
</script>

<section class="stack" aria-labelledby="bios">
  <h2 id="bios">BIOS and updates</h2>
  {#if machine.power?.may_flash && !isSwitching(machine)}
    <Notice tone="late">
      A firmware update was not seen to end, so the machine takes no power action.
      <button onclick={() => propose(confirmFlashEnded(machine.name))}>It has ended…</button>
    </Notice>
  {/if}
  {#if failure}<Notice tone="late" text={failure} />{/if}
  <p class="row">
    <button disabled={isReading} onclick={readSettings}>{isReading ? 'Reading…' : 'Read BIOS settings'}</button>
    {#if isIdle && differing.length}<button onclick={apply}>Apply BIOS settings…</button>{/if}
    {#if isIdle}<button onclick={() => (isUpdating = true)}>Update firmware…</button>{/if}
  </p>
  {#if settings}
    <p class="row">
      <span>{count(differing.length, 'difference')} from the param <code>bios-settings</code>.</span>
      <label class="choice"><input type="checkbox" bind:checked={showsAll} /> Show all settings</label>
    </p>
    <dl>
      {#each shown as { name, value, wanted, pending, differs } (name)}
        <dt class="mono">{name}</dt>
        <dd>
          {line(value ?? 'none')}
          {#if pending != null}<span class="late">({line(pending)} after the next restart)</span>{/if}
          {#if differs}<strong>wanted: {line(wanted)}</strong>{/if}
        </dd>
      {/each}
    </dl>
  {/if}
</section>

{#if isUpdating}<FirmwareDialog name={machine.name} onclose={() => (isUpdating = false)} />{/if}
