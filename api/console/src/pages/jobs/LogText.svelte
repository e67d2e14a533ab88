<!-- A log with a search. It follows the end, unless the reader has scrolled away from it or is searching. -->
<script lang="ts">
  import { download } from '../../parts/download';
  import { number } from '../../site/words';
  import { MATCHES_MAX, blocksOf, matchesOf, piecesOf, type Block } from './log';

  const { text, fileName }: { text: string; fileName: string } = $props();
  let wanted = $state('');
  let position = $state(0);
  let box = $state<HTMLElement>();
  let follows = true;
  const blocks = $derived(blocksOf(text));
  const matches = $derived(matchesOf(text, wanted));
  const present = $derived(matches[position] ?? -1);
  const total = $derived(number(matches.length) + (matches.length === MATCHES_MAX ? ' or more' : ''));
  const hasPresent = ({ start, text }: Block) => present >= start && present < start + text.length;
  const move = (by: number) => (position = (position + by + matches.length) % (matches.length || 1));
  const onscroll = () => (follows = !box || box.scrollHeight - box.scrollTop - box.clientHeight < 8);

  $effect(() => {
    if (text && follows && !wanted) box?.scrollTo(0, box.scrollHeight);
  });
  $effect(() => {
    const mark = present >= 0 && box?.querySelector('[aria-current="true"]');
    if (!box || !mark) return;
    const distance = mark.getBoundingClientRect().top - box.getBoundingClientRect().top;
    box.scrollBy(0, distance - box.clientHeight / 2);
  });
</script>

<div class="row">
  <input
    type="search"
    aria-label="Search the log"
    placeholder="Search the log"
    spellcheck="false"
    bind:value={wanted}
    oninput={() => (position = 0)}
    onkeydown={(event) => event.key === 'Enter' && move(event.shiftKey ? -1 : 1)}
  />
  {#if wanted}
    <button disabled={matches.length < 2} onclick={() => move(-1)}>Previous</button>
    <button disabled={matches.length < 2} onclick={() => move(1)}>Next</button>
  {/if}
  <span class="grow muted nowrap" role="status">
    {!wanted ? '' : matches.length ? `${number(position + 1)} of ${total}` : 'No match'}
  </span>
  <button onclick={() => download(fileName, text, 'text/plain')}>Download</button>
</div>
<!-- svelte-ignore a11y_no_noninteractive_tabindex (It scrolls.) -->
<div class="log mono" tabindex="0" role="group" aria-label="Log" bind:this={box} {onscroll}>
  {#each blocks as block, at (block.start)}
    {#if hasPresent(block)}
      <div>
        {#each piecesOf(block, matches, wanted.length) as piece, at (at)}{#if at % 2}<mark
              aria-current={piece.start === present}
            >
              {piece.text}
            </mark>{:else}{piece.text}{/if}{/each}
      </div>
    {:else}
      <div class={{ lazy: at < blocks.length - 2 }}>{block.text}</div>
    {/if}
  {/each}
</div>

<style>
  input {
    flex: 0 1 22rem;
  }
  .log {
    max-height: 70vh;
    padding: 0.5rem 0.75rem;
    border-radius: 4px;
    background: var(--raised);
    overflow: auto;
  }
  .log > div {
    white-space: pre-wrap;
  }
  .lazy {
    content-visibility: auto;
    contain-intrinsic-height: auto 150rem;
  }
  mark {
    background: var(--late-tint);
    color: inherit;
  }
  mark[aria-current='true'] {
    outline: 2px solid var(--late);
  }
</style>
