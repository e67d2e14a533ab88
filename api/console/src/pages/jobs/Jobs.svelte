<!-- The jobs of the site or of one machine, the newest first. -->
<script lang="ts">
  import { readAll } from '../../api/request';
  import RunDialog from '../../change/RunDialog.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Empty from '../../parts/Empty.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { lookOf, tallyOf, type Job } from '../../site/jobs';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { number } from '../../site/words';

  const PAGE = 50;
  const { machine }: { machine?: string } = $props();
  const open = $derived(Boolean(route.query.open));
  let isAsking = $state(false);
  let most = $state(PAGE);
  const jobs = query(
    () => {
      const asked = { machine, open, limit: most };
      return () => readAll<Job>('/jobs', asked, asked.limit);
    },
    { on: ['job', 'run'], restMs: 700, keeps: true },
  );
</script>

<div class="row">
  <nav class="row grow" aria-label="Which jobs">
    <a class="chip" aria-current={!open} href={route.with({ open: '' })}>All</a>
    <a class="chip" aria-current={open} href={route.with({ open: 1 })}>Not ended</a>
  </nav>
  {#if !machine && session.offers('run', 'machines')}<button class="primary" onclick={() => (isAsking = true)}>
      Run…
    </button>{/if}
</div>
{#if isAsking}<RunDialog onclose={() => (isAsking = false)} />{/if}
<Loaded answer={jobs}>
  {#snippet children({ items, isWhole })}
    {#if items.length}
      <Table label="Jobs" columns={['Job', 'State', 'Machines', 'Started']} wide={['Started']}>
        {#each items as job (job.id)}
          {const { tone, word } = $derived(lookOf(job))}
          <tr>
            <td class="nowrap"><a href={to(['jobs', String(job.id)], { machine })}>{job.id} · {job.name}</a></td>
            <td><Status {tone}>{word}</Status></td>
            <td>
              <div class="row">
                {#each tallyOf(job) as it (it.phase)}<Status tone={it.tone}>{number(it.many)} {it.phase}</Status>{/each}
              </div>
            </td>
            <td class="wide muted"><Ago time={job.ordered_at} /> by {job.ordered_by}</td>
          </tr>
        {/each}
      </Table>
      {#if !isWhole}<p><button onclick={() => (most += PAGE)}>Show more</button></p>{/if}
    {:else if open}
      <p class="muted">No job is running or paused.</p>
    {:else if machine}
      <p class="muted">This machine is in none of the jobs.</p>
    {:else}
      <Empty text="There are no jobs yet. A job is one run of a task, a workflow or a command on some machines." />
    {/if}
  {/snippet}
</Loaded>
