<!-- What a script has printed. It follows the end, unless the reader has scrolled away from it. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { withPiece } from '../../site/jobs';
  import { query } from '../../site/query.svelte';

  /** A stored log has fewer pieces. A script that prints without end must not keep the page from showing it. */
  const PIECES_MAX = 20;
  const { id, machine, attempt }: { id: string; machine: string; attempt: number } = $props();
  const log = query(
    () => {
      const asked = { $: id, machine, attempt };
      let known = { text: '', next: 0, ended: false, missing: false };
      return async () => {
        for (
          let left = PIECES_MAX, offset = -1;
          left && (!known.ended || known.missing) && known.next > offset;
          left--
        ) {
          offset = known.next;
          const piece = await read('/jobs/{key}/log', { ...asked, offset });
          known = { ...piece, text: withPiece(known.text, piece), missing: Boolean(piece.missing) };
        }
        return known;
      };
    },
    { everyMs: 1000 },
  );
  let box = $state<HTMLElement>();
  let follows = true;
  const onscroll = () => (follows = !box || box.scrollHeight - box.scrollTop - box.clientHeight < 8);

  $effect(() => {
    if (log.value?.text && follows) box?.scrollTo(0, box.scrollHeight);
  });
</script>

<Loaded answer={log}>
  {#snippet children({ text, ended, missing })}
    {#if text}
      <!-- svelte-ignore a11y_no_noninteractive_tabindex (It scrolls.) -->
      <pre tabindex="0" role="group" aria-label="Log" bind:this={box} {onscroll}>{text}</pre>
    {/if}
    {#if missing}
      <Notice tone="late" text="The log is lost, or only on nodes that are down." />
    {:else}
      <p class="muted" role="status">
        {!ended ? 'The log is live.' : text ? 'The log ends here.' : 'The log is empty.'}
      </p>
    {/if}
  {/snippet}
</Loaded>

<style>
  pre {
    max-height: 55vh;
    overflow: auto;
  }
</style>
