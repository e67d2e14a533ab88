<!-- One step of one machine: how its attempts have ended, and their logs. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { read } from '../../api/request';
  import Ago from '../../parts/Ago.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Status from '../../parts/Status.svelte';
  import { FITS, LOOKS, attemptsOf, notesOf, type Job } from '../../site/jobs';
  import { query } from '../../site/query.svelte';
  import { duration } from '../../site/words';
  import Files from './Files.svelte';
  import Log from './Log.svelte';

  const { job, machine, step, onclose }: { job: Job; machine: string; step: number; onclose: () => void } = $props();
  const id = $derived(String(job.id));
  // The machine may leave the page of the grid while this is open.
  const stored = query(() => () => read('/jobs/{key}/machines', { $: id, machine }), {
    on: () => [`job ${id}`],
    restMs: 700,
  });
  const run = $derived(stored.value?.items[0]);
  const attempts = $derived(run ? attemptsOf(run, step) : []);
  const notes = $derived(job.steps.slice(step, step + 1).flatMap(notesOf));
  let chosen = $state<number>();
  const attempt = $derived(chosen ?? attempts.at(-1));

  function takeFocus(heading: HTMLElement) {
    const opener = document.activeElement;
    heading.focus();
    return () => void tick().then(() => opener instanceof HTMLElement && opener.focus());
  }
</script>

<section class="stack">
  <div class="row">
    <h2 class="grow" tabindex="-1" {@attach takeFocus}>{job.steps[step]?.name} on {machine}</h2>
    <button onclick={onclose}>Close</button>
  </div>
  {#if notes.length}<p class="muted">{notes.join(' · ')}</p>{/if}
  <Loaded answer={stored}>
    {#if run}
      {#each run.results.filter((it) => it.step === step) as it, at (at)}
        <p>
          <Status tone={LOOKS[it.outcome].tone}>{LOOKS[it.outcome].word}</Status>
          {it.message}
          {#if it.delegate}<span class="muted">· on {it.delegate}</span>{/if}
          <span class="muted">
            · <Ago time={it.ended_at} />, after {duration(Date.parse(it.ended_at) - Date.parse(it.began_at))}
          </span>
        </p>
        {#if it.files?.length}<Files {id} {machine} result={it} />{/if}
      {/each}
      {#if run.step === step && FITS.cancel.includes(run.phase) && !FITS.retry.includes(run.phase)}
        <p><Status tone={LOOKS[run.phase].tone}>{LOOKS[run.phase].word}</Status> {run.detail}</p>
      {/if}
      {#if run.disks?.length && job.steps[step]?.destroys}<p class="muted">Disks: {run.disks.join(', ')}</p>{/if}
      {#if attempts.length > 1}
        <div class="row">
          {#each attempts as it, at (it)}
            <button type="button" class="chip" aria-pressed={it === attempt} onclick={() => (chosen = it)}>
              Log {at + 1}
            </button>
          {/each}
        </div>
      {/if}
      {#if attempt}<Log {id} {machine} {attempt} />{:else}<p class="muted">
          No script has run, so there is no log.
        </p>{/if}
    {/if}
  </Loaded>
</section>
