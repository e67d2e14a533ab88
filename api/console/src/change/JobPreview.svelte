<!-- The dry run of a job: its steps, its disks, and each script as a machine would get it. -->
<script lang="ts">
  import Command from '../parts/Command.svelte';
  import { notesOf, type Job } from '../site/jobs';
  import { count } from '../site/words';

  const { job }: { job: Job } = $props();
  const previews = $derived(job.preview ?? []);
  const erased = $derived(previews.flatMap((it) => (it.disks.length ? `${it.machine}: ${it.disks.join(', ')}` : [])));
  let chosen = $state(0);
  const shown = $derived(previews[chosen]);
</script>

{#if previews.length > 1}
  <label class="choice">
    As it is for
    <select bind:value={chosen}>
      {#each previews as { machine }, at (machine)}<option value={at}>{machine}</option>{/each}
    </select>
  </label>
{/if}
<ol class="stack">
  {#each job.steps as step, at (at)}
    {const { name, at_once, destroys } = $derived(step)}
    {const own = $derived(shown?.steps.find((it) => it.step === at))}
    <li>
      <strong>{name}</strong>
      <span class="muted">· {at_once ? `${count(at_once, 'machine')} at a time` : 'all in parallel'}</span>
      {#if notesOf(step).length}<span class="muted">· {notesOf(step).join(' · ')}</span>{/if}
      {#if shown && !own}<span class="muted">· not on {shown.machine}</span>{/if}
      {#if destroys}<strong class="failed">· destroys data</strong>{/if}
      {#if own?.script}<Command text={own.script} label="Script of step {at + 1}" />{/if}
    </li>
  {/each}
</ol>
{#if erased.length}
  <h3>Disks that may be erased</h3>
  <Command text={erased.join('\n')} label="Disks" />
{/if}
{#if previews.length < job.machines}
  <p class="muted">Scripts and disks are shown for {previews.length} of {count(job.machines, 'machine')}.</p>
{/if}
