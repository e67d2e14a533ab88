<!-- What needs a person now, in the words of `muster doctor`. -->
<script lang="ts">
  import type { Schema } from '../../api/types';
  import Loaded from '../../parts/Loaded.svelte';
  import Said from '../../parts/Said.svelte';
  import Status from '../../parts/Status.svelte';
  import { live } from '../../site/live.svelte';
  import { stateOf } from '../../site/machine';
  import { pageOfNamed } from '../../site/pages';
  import type { Answer } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { count, groupBy, some } from '../../site/words';

  type Finding = Pick<Schema['Finding'], 'severity' | 'finding' | 'meaning' | 'next'> & {
    nodes?: string[];
    link?: string;
  };

  const { diagnosis, isAsked }: { diagnosis: Answer<Schema['Diagnosis']>; isAsked: boolean } = $props();

  const OF_MACHINES = [
    [
      'failed',
      'error',
      'failed to install',
      'such a machine boots from its own disk',
      'read its report, fix the cause, and order the install again',
    ],
    [
      'late',
      'warning',
      'stopped in the middle of a boot',
      'no node has heard from such a machine for too long',
      'see its last step, then its console',
    ],
  ] as const;

  // The doctor has the alerts of the last day. The page knows which machines are still in trouble.
  const ofMachines = $derived(
    OF_MACHINES.flatMap(([state, severity, what, meaning, next]): Finding[] => {
      const names = (live.machines ?? []).filter((it) => stateOf(it) === state).map((it) => it.name);
      const finding = `${count(names.length, 'machine')} ${what}: ${some(names)}`;
      return names.length ? [{ severity, finding, meaning, next, link: to(['machines'], { q: `is:${state}` }) }] : [];
    }),
  );
  const ofDoctor = $derived.by((): Finding[] => {
    const found = (diagnosis.value?.findings ?? []).filter((it) => !/^(boot_stalled|install_failed) /.test(it.finding));
    return groupBy(found, (it) => it.finding).flatMap(([, [first, ...others]]) => {
      if (!first) return [];
      const page = pageOfNamed(first.kind, first.key);
      return [{ ...first, nodes: [first, ...others].flatMap((it) => it.node ?? []), link: page && to(page) }];
    });
  });
  const of = (severity: string) => [...ofMachines, ...ofDoctor].filter((it) => it.severity === severity);
  const urgent = $derived([...of('error'), ...of('warning')]);
</script>

{#snippet list(findings: Finding[])}
  <ul class="list to-do">
    {#each findings as it, at (at)}
      <li>
        <Status tone={({ error: 'failed', warning: 'late', note: 'off' } as const)[it.severity]}
          ><span class="unseen">{it.severity}</span></Status
        >
        <div class="grow">
          <p>
            <strong
              >{#if it.nodes?.length}{some(it.nodes)}:{/if}
              <Said text={it.finding} /></strong
            >
          </p>
          <p class="muted"><Said text="{it.meaning}." /> <Said text="{it.next}." /></p>
        </div>
        {#if it.link}<a class="button" href={it.link} aria-label="Show: {it.finding}">Show</a>{/if}
      </li>
    {/each}
  </ul>
{/snippet}

<section class="stack">
  <h2>
    {#if urgent.length}
      {count(urgent.length, 'thing needs', 'things need')} you
    {:else if diagnosis.value && !diagnosis.problem}
      <Status tone="good">All is well</Status>
    {:else}
      What needs you
    {/if}
  </h2>
  {#if urgent.length}{@render list(urgent)}{/if}
  {#if isAsked}
    <Loaded answer={diagnosis}>
      {#if of('note').length}
        <details>
          <summary>{count(of('note').length, 'note')}</summary>
          {@render list(of('note'))}
        </details>
      {/if}
    </Loaded>
  {:else if !urgent.length}
    <p class="muted">None of your machines is late or has failed.</p>
  {/if}
</section>
