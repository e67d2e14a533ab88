<!-- A job as a grid of machines and steps. The page holds only the rows that it shows. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Effects from '../../change/Effects.svelte';
  import { effectsOf, remove, steer } from '../../change/jobs';
  import { propose } from '../../change/plan.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Heading from '../../parts/Heading.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { FITS_ONE, cellOf, decisionsOf, gridPage, lookOf, tallyOf } from '../../site/jobs';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { line, number } from '../../site/words';
  import Step from './Step.svelte';

  const PAGE = 50;
  const OF_JOB = {
    approve: 'Approve all',
    retry: 'Retry all',
    skip: 'Skip all',
    pause: 'Pause',
    resume: 'Resume',
    cancel: 'Cancel job',
  };
  const OF_MACHINE = [
    ['approve', 'Approve'],
    ['retry', 'Retry'],
    ['skip', 'Skip'],
    ['cancel', 'Take out'],
  ] as const;
  const { id }: { id: string } = $props();
  const { phase, machine, from, of, step } = $derived(route.query);
  // However many events come, each query has one read under way, and rests after it.
  const freshness = { on: () => [`job ${id}`], restMs: 700 };
  const stored = query(() => () => read('/jobs/{key}', { $: id }), freshness);
  const job = $derived(stored.value);
  const grid = query(() => {
    const asked = { $: id, machine, phase, from };
    const list = (more: object) => read('/jobs/{key}/machines', { $: asked.$, machine: asked.machine, ...more });
    return () => gridPage(list, PAGE, asked.phase, asked.from);
  }, freshness);
  const hasStep = $derived(Boolean(of && job?.steps[Number(step) - 1]));
  const maySteer = $derived(session.offers('run', 'machines'));
</script>

<Heading title="Job {id}{job ? `: ${job.name}` : ''}" above={['Jobs', to(['jobs'])]}>
  {#snippet beside()}
    {#if job}
      {const { tone, word } = $derived(lookOf(job))}
      <span role="status" aria-label="State"><Status {tone}>{word}</Status></span>
    {/if}
  {/snippet}
  {#if job && maySteer}
    {#each decisionsOf(job) as action (action)}
      <button onclick={() => propose(steer(job, action))}>{OF_JOB[action]}…</button>
    {/each}
    {#if job.ended_at && session.offers('delete', 'machines')}
      <button onclick={() => propose(remove(job, () => route.go(to(['jobs']))))}>Delete…</button>
    {/if}
  {/if}
</Heading>

<Loaded answer={stored}>
  {#snippet children(job)}
    <Lacking verb="run" kind="machines" />
    {#if job.why}<Notice tone={lookOf(job).tone} text={job.why} />{/if}
    <p class="muted">
      Started by {job.ordered_by}
      <Ago time={job.ordered_at} />
      {#if job.ended_at}· ended <Ago time={job.ended_at} />{/if}
      {#if job.tolerate}· {number(job.tolerate)} may fail{/if}
      {#each Object.entries(job.params) as [name, value] (name)}<code class="param">{name}={line(value)}</code>{/each}
    </p>
    <Effects effects={effectsOf(job)} />
    <nav class="row" aria-label="Which machines" hidden={hasStep}>
      <input
        id="search"
        type="search"
        aria-label="One machine"
        placeholder="Whole name of a machine"
        value={machine ?? ''}
        onchange={(event) => route.go(to(route.parts, { machine: event.currentTarget.value.trim() }))}
      />
      <a class="chip" aria-current={!phase && !machine} href={to(route.parts)}>All {number(job.machines)}</a>
      {#each tallyOf(job) as it (it.phase)}
        <a class="chip" aria-current={it.phase === phase} href={to(route.parts, { phase: it.phase })}>
          <Status tone={it.tone} />{it.word}
          {number(it.many)}
        </a>
      {/each}
    </nav>
    <div class="stack" hidden={hasStep}>
      <Loaded answer={grid}>
        {#snippet children({ items, next })}
          <Table
            label="Machines and steps"
            columns={['Machine', ...job.steps.map((it, at) => `${at + 1}. ${it.name}`), 'Now']}
          >
            {#each items as run (run.uuid)}
              <tr>
                <td class="nowrap"><a href={to(['machines', run.machine], { tab: 'jobs' })}>{run.machine}</a></td>
                {#each job.steps as { group }, at (at)}
                  {const cell = $derived(cellOf(run, at))}
                  <td class="nowrap">
                    {#if !run.groups.includes(group) || run.left_out?.includes(at)}
                      <span class="muted">Not its step</span>
                    {:else if cell}
                      <a class="step" title="Show the log" href={route.with({ of: run.machine, step: at + 1 })}>
                        <Status tone={cell.tone}>{cell.word}</Status>
                      </a>
                    {/if}
                  </td>
                {/each}
                <td class="long">
                  <div class="row">
                    <span class="grow muted">
                      {#if run.detail}<Said text={run.detail} /> ·{/if}
                      <Ago time={run.since} />
                    </span>
                    {#each OF_MACHINE as [action, word] (action)}
                      {#if maySteer && FITS_ONE[action].includes(run.phase)}
                        <button class="quiet" onclick={() => propose(steer(job, action, run.machine))}>{word}…</button>
                      {/if}
                    {/each}
                  </div>
                </td>
              </tr>
            {/each}
          </Table>
          {#if !items.length}<p class="muted">No machine is here now.</p>{/if}
          <p class="row">
            {#if from}<a class="chip" href={route.with({ from: '' })}>First page</a>{/if}
            {#if next}<a class="chip" href={route.with({ from: next })}>Next page</a>{/if}
          </p>
        {/snippet}
      </Loaded>
    </div>
    {#if of && hasStep}
      {#key `${of} ${step}`}
        <Step
          {job}
          machine={of}
          step={Number(step) - 1}
          onclose={() => route.replace(route.with({ of: '', step: '' }))}
        />
      {/key}
    {/if}
  {/snippet}
</Loaded>

<style>
  .param {
    margin-left: 0.5rem;
  }
  .long .grow {
    min-width: 10rem;
  }
  .step > :global(span) {
    text-decoration: underline;
  }
</style>
