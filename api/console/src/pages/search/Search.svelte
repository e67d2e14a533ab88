<!-- The one search. The page searches the machines, and a node everything else. Each kind shows when it has come. -->
<script lang="ts">
  import { getAbortSignal, untrack } from 'svelte';
  import { problemOf, readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Dialog from '../../parts/Dialog.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { detailed } from '../../site/details.svelte';
  import { isAddress, isNetwork, wordsOf } from '../../site/filter';
  import { live } from '../../site/live.svelte';
  import { titleOf, type Page } from '../../site/pages';
  import { ALL } from '../../site/permissions';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { typed } from '../../site/typed.svelte';
  import { count, line, some } from '../../site/words';
  import { discoveredOf, inOrder, machinesOf, pagesOf, sources, type Group } from './hits';

  interface Reply {
    text: string;
    group: Group;
    /** Why the kind could not be searched. */
    trouble?: string;
  }

  const { pages, onclose }: { pages: Page[]; onclose: () => void } = $props();
  const searched = sources();
  let wantsHardware = $state(false);
  const site = detailed(undefined, () => wantsHardware);
  const waiting = query(
    () => session.may('read', 'machines', ALL) && (() => readAll<Schema['Discovered']>('/discovered')),
  );
  let value = $state('');
  const text = $derived(wordsOf(value).some((it) => it.replaceAll('"', '')) ? value.trim() : '');
  const asked = typed(() => text);
  /** By the title of their source. */
  let replies = $state.raw<Record<string, Reply>>({});
  /** The text at which Enter was pressed. */
  let entered = $state('');
  let box = $state<HTMLElement>();

  // An address, a network or the whole name of a machine is found without the hardware of all machines.
  $effect(() => {
    const question = asked.text;
    if (!question || isAddress(question) || isNetwork(question)) return;
    if (!live.machines?.some((it) => it.name === question)) wantsHardware = true;
  });

  $effect(() => {
    const [question, signal] = [asked.text, getAbortSignal()];
    for (const { title, find } of question ? searched : []) {
      const keep = (found: Omit<Group, 'title'>, trouble?: string) => {
        if (!signal.aborted) replies = { ...replies, [title]: { text: question, group: { title, ...found }, trouble } };
      };
      untrack(() => find(question, signal)).then(keep, (error: unknown) => keep({ hits: [] }, problemOf(error).detail));
    }
  });

  const answered = $derived(searched.flatMap(({ title }) => (replies[title]?.text === text ? replies[title] : [])));
  const failed = $derived(answered.filter((it) => it.trouble));
  const isSearching = $derived(!!text && (answered.length < searched.length || site.isReading || !site.machines));
  const leases = $derived(answered.find(({ group }) => group.title === titleOf('leases'))?.group.hits);
  const machines = $derived(machinesOf(text ? (site.machines ?? []) : [], text, leases?.map((it) => it.machine) ?? []));
  // An address without a lease has a page too, with its past.
  const addresses = $derived.by((): Group => {
    const subnet = isAddress(text) && leases?.length === 0 && site.subnetOf(text);
    const hit = { name: text, details: [`no lease in ${subnet}`], link: to(['addresses'], { address: text }) };
    return { title: 'Addresses', hits: subnet ? [hit] : [] };
  });
  const groups = $derived.by(() => {
    if (!text) return [];
    const discovered = discoveredOf(waiting.value?.items ?? [], text);
    return inOrder([machines, discovered, ...answered.map((it) => it.group), addresses, pagesOf(pages, text)], text);
  });
  const hits = $derived(groups.flatMap((it) => it.hits));

  // Somebody who pastes a text and presses Enter is faster than the nodes, so the page waits for them.
  $effect(() => {
    const [first] = hits;
    if (!first || entered !== text || (isSearching && first.name !== text)) return;
    const { link } = first;
    entered = '';
    onclose();
    route.leave(link);
  });

  /** The arrows move between the field and the results. */
  function onkeydown(event: KeyboardEvent) {
    if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return;
    event.preventDefault();
    const stops = [...(box?.querySelectorAll<HTMLElement>('input, a') ?? [])];
    const at = stops.findIndex((it) => it === document.activeElement);
    stops[at + (event.key === 'ArrowDown' ? 1 : -1)]?.focus();
  }
</script>

<svelte:window {onkeydown} />

<Dialog title="Search" {onclose} onsubmit={() => (entered = text)}>
  <div class="stack" bind:this={box}>
    <input
      type="text"
      inputmode="search"
      aria-label="What to find"
      placeholder="Name, MAC, address, serial, model…"
      autocomplete="off"
      autocapitalize="off"
      spellcheck="false"
      bind:value
      oninput={() => (entered = '')}
    />
    <p class="muted" role="status" aria-busy={isSearching || undefined}>
      {#if !text}
        Finds machines, leases, DNS records and objects, also by host name, OS, network or description.
      {:else if isSearching}
        Searching…
      {:else if hits.length}
        {count(hits.length, 'result')} shown. Enter opens the first.
      {:else}
        Nothing was found.
      {/if}
    </p>
    <div class="stack results">
      {#if failed.length}
        <Notice tone="late" text="Not searched: {some(failed.map((it) => it.group.title))}: {failed[0]?.trouble}" />
      {/if}
      {#each groups as group (group.title)}
        <section aria-label={group.title}>
          <h3 class="muted">{group.title}</h3>
          <ul>
            {#each group.hits as hit, row (row)}
              <li>
                <a href={hit.link} onclick={onclose}>
                  <bdi>{hit.name}</bdi>
                  {#each hit.details.filter(Boolean) as detail, at (at)}<bdi class="muted clip">
                      {line(detail)}
                    </bdi>{/each}
                </a>
              </li>
            {/each}
            {#if group.more}<li>
                <a href={group.more} onclick={onclose}>Show all {group.title.toLowerCase()} that match</a>
              </li>{/if}
          </ul>
          {#if group.isCut}<p class="muted cut">There are more. Type more of the name or the value.</p>{/if}
        </section>
      {/each}
    </div>
  </div>
</Dialog>

<style>
  /* With a fixed height, the field stays where it is. */
  .results {
    height: min(28rem, 55vh);
    overflow-y: auto;
  }
  ul {
    padding: 0;
    list-style: none;
  }
  a {
    display: flex;
    flex-wrap: wrap;
    align-content: center;
    gap: 0 0.75rem;
    min-height: var(--control);
    padding: 0.25rem 0.5rem;
    border-radius: 4px;
    text-decoration: none;
    outline-offset: -2px;
  }
  .cut {
    padding-inline: 0.5rem;
  }
  a:hover,
  a:focus {
    background: var(--chosen);
  }
</style>
