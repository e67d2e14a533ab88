<!-- The steps of the latest boot, each with its node, and what is awaited next. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import Said from '../../parts/Said.svelte';
  import Status from '../../parts/Status.svelte';
  import {
    isOpen,
    isWait,
    stateOf,
    stepDetail,
    stepWord,
    type Machine,
    type Step,
    type Tone,
  } from '../../site/machine';
  import { isToldBy, type Cause } from '../../site/why';
  import { capital, clock, count, exact } from '../../site/words';
  import { latestBoot } from '../lane';

  /** `causes` are those that the page names above. While there is one, waiting is of no use. */
  const { machine, causes }: { machine: Machine; causes: Cause[] } = $props();
  const all = $derived(machine.steps ?? []);
  const start = $derived(latestBoot(machine)[0]);
  const cut = $derived(start ? all.indexOf(start) : all.length);
  const latest = $derived(all.slice(cut));

  const AWAITED: Partial<Record<Step['fact'], string>> = {
    offered: 'its request for the address',
    bound: 'its request for the loader or the script',
    loader: 'its request for the script',
    script: 'its request for the kernel',
  };
  const last = $derived(latestBoot(machine).findLast((it) => it.fact !== 'stalled'));
  const awaited = $derived(
    last
      ? (AWAITED[last.proxy ? 'bound' : last.fact] ?? 'the report of its installer')
      : 'the machine to be powered on or restarted',
  );

  function toneOf(step: Step): Tone {
    if (step.fact === 'stalled' || isWait(step)) return 'late';
    if (step.phase === 'failed') return 'failed';
    return step.phase === 'cancelled' ? 'off' : 'good';
  }
</script>

{#snippet steps(list: Step[])}
  {#each list as step, at (at)}
    {const detail = $derived(isToldBy(causes, step) ? 'told to wait, for the reason above' : stepDetail(step))}
    <li>
      <time class="muted" datetime={step.at} title={exact(step.at)}>{clock(step.at)}</time>
      <Status tone={toneOf(step)}><span class="word">{step.phase ? capital(step.phase) : stepWord(step)}</span></Status>
      <span class="muted">
        <Said text=" {detail}" />{#if step.times > 1}{detail ? ', ' : ''}{step.times} times, last <Ago
            time={step.until}
          />{/if}
      </span>
      <span class="nowrap">{step.node ? `by ${step.node}` : ''}</span>
    </li>
  {/each}
{/snippet}

<section class="stack">
  <h2>
    Latest boot {#if start}<span class="muted since"><Ago time={start.at} /></span>{/if}
  </h2>
  {#if latest.length || isOpen(machine)}
    <ol class="list" aria-label="Steps of the latest boot">
      {@render steps(latest)}
      {#if isOpen(machine)}
        <li>
          <span></span>
          <span class="awaited">
            {#if causes.length}
              <Status tone="late">It cannot go on, for the reason above</Status>
            {:else}
              <Status tone={stateOf(machine) === 'late' ? 'late' : 'unknown'}>Waiting for {awaited}</Status>
            {/if}
          </span>
        </li>
      {/if}
    </ol>
  {:else}
    <p class="muted">No node has seen this machine boot.</p>
  {/if}
  {#if cut > 0}
    <details>
      <summary>{count(cut, 'earlier step')}</summary>
      <ol class="list">{@render steps(all.slice(0, cut))}</ol>
    </details>
  {/if}
</section>

<style>
  .list li {
    display: grid;
    grid-template-columns: 4rem 6.5rem minmax(0, 1fr) auto;
    align-items: baseline;
    gap: 0.75rem;
    padding: 0.375rem 0;
    font-size: 0.8125rem;
  }
  .word {
    color: var(--text);
  }
  .awaited {
    grid-column: 2 / -1;
  }
  .since {
    font-size: 0.875rem;
    font-weight: 400;
  }
</style>
