<!-- The search field of machines, what it has understood, and how many are in each state. -->
<script lang="ts">
  import { termsOf, toggled, type Detailed } from '../site/filter';
  import { isFaulty } from '../site/health';
  import { STATES, statesOf } from '../site/machine';
  import { route } from '../site/route.svelte';
  import { groupBy, number } from '../site/words';
  import Status from './Status.svelte';

  const CHIPS = { faulty: { tone: 'failed', word: 'Faulty' }, ...STATES } as const;

  const { all, shown }: { all: Detailed[]; shown: Detailed[] } = $props();
  const text = $derived(route.query.q ?? '');
  const terms = $derived(termsOf(text, all));
  const words = $derived(terms.filter((term) => !Object.hasOwn(CHIPS, term.meaning)));
  const fitting = $derived(all.filter((machine) => words.every((word) => word.holds(machine))));
  const chipsOf = (machine: Detailed) => [...statesOf(machine), ...(isFaulty(machine.health) ? ['faulty'] : [])];
  const counts = $derived(new Map(groupBy(fitting.flatMap(chipsOf), String)));
  const termFor = (state: string) => terms.find((term) => term.meaning === state);
  const isChosen = (state: string) => Boolean(termFor(state));
  const toggle = (word: string) => route.go(route.with({ q: toggled(terms, word) }));

  /** Enter and the down arrow lead to the first result. */
  function onkeydown(event: KeyboardEvent) {
    if (event.key !== 'Enter' && event.key !== 'ArrowDown') return;
    event.preventDefault();
    document.querySelector<HTMLElement>('[role=table] [role=cell] a')?.focus();
  }
</script>

<div class="row">
  <input
    id="search"
    type="search"
    aria-label="Search machines"
    placeholder="Name, MAC, address, serial or label=value"
    autocomplete="off"
    autocapitalize="off"
    spellcheck="false"
    value={text}
    {onkeydown}
    oninput={(event) => route.replace(route.with({ q: event.currentTarget.value }))}
  />
  {#each Object.entries(CHIPS) as [state, { tone, word }] (state)}
    {#if counts.has(state) || isChosen(state)}
      <button
        class="chip"
        aria-pressed={isChosen(state)}
        onclick={() => toggle(termFor(state)?.typed ?? `is:${state}`)}
      >
        <Status {tone} />{number(counts.get(state)?.length ?? 0)}
        {word.toLowerCase()}
      </button>
    {/if}
  {/each}
  {#each words as word, at (at)}
    <button class="chip" aria-label="Drop the filter: {word.meaning}" onclick={() => toggle(word.typed)}>
      <span class="clip">{word.meaning}</span> ×
    </button>
  {/each}
  <span class="muted count" role="status">{number(shown.length)} of {number(all.length)}</span>
</div>

<style>
  input {
    flex: 0 1 22rem;
  }
  .count {
    margin-left: auto;
  }
  @media (max-width: 48rem) {
    input {
      flex-basis: 100%;
    }
  }
</style>
