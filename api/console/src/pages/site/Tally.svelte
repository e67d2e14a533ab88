<!-- How many machines have each status and each flag. Each count leads to its machines. -->
<script lang="ts">
  import Status from '../../parts/Status.svelte';
  import { STATES, flagOf, statusOf, type Machine, type State } from '../../site/machine';
  import { to } from '../../site/route.svelte';
  import { groupBy, number } from '../../site/words';

  const ALWAYS: State[] = ['installed', 'pending', 'installing', 'failed'];
  const IF_ANY = (Object.keys(STATES) as State[]).filter((state) => !ALWAYS.includes(state));

  const { machines }: { machines: Machine[] } = $props();
  const counts = $derived(new Map(groupBy(machines, statusOf)));
  const flags = $derived(
    groupBy(
      machines.flatMap((machine) => flagOf(machine) ?? []),
      String,
    ),
  );
</script>

<div class="stack">
  <nav aria-label="Machines by status">
    <a href={to(['machines'])}><strong>{number(machines.length)}</strong> <span class="muted">Machines</span></a>
    {#each [...ALWAYS, ...IF_ANY.filter((it) => counts.has(it))] as state (state)}
      {const many = $derived(counts.get(state)?.length ?? 0)}
      <a href={to(['machines'], { q: `is:${state}` })}>
        <strong>{number(many)}</strong>
        <span class="muted"><Status tone={many ? STATES[state].tone : 'off'}>{STATES[state].word}</Status></span>
      </a>
    {/each}
  </nav>
  {#if flags.length}
    <p class="row">
      <span class="muted">Among them:</span>
      {#each flags as [flag, alike] (flag)}
        {const { tone, word } = $derived(STATES[flag as State])}
        <a class="chip" href={to(['machines'], { q: `is:${flag}` })}>
          <Status {tone} />{number(alike.length)}
          {word.toLowerCase()}
        </a>
      {/each}
    </p>
  {/if}
</div>

<style>
  nav {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(6.5rem, 1fr));
    gap: 1rem 0.5rem;
  }
  nav a {
    display: grid;
    color: inherit;
    text-decoration: none;
  }
  a:hover strong {
    text-decoration: underline;
  }
  strong {
    font-size: 1.75rem;
    line-height: 2.25rem;
  }
</style>
