<!-- The screen of a serial console. -->
<script lang="ts">
  import type { Schema } from '../../api/types';

  const DARK = ['#000', '#a00', '#0a0', '#a50', '#00a', '#a0a', '#0aa', '#ccc'];
  const COLOURS = [...DARK, '#555', '#f55', '#5f5', '#ff5', '#55f', '#f5f', '#5ff', '#fff'];
  const { rows }: { rows: Schema['ScreenSpan'][][] } = $props();

  function coloursOf(span: Schema['ScreenSpan']): (string | undefined)[] {
    const pair = [COLOURS[span.foreground ?? 7], COLOURS[span.background ?? 0]];
    return Boolean(span.inverse) === Boolean(span.cursor) ? pair : pair.reverse();
  }
</script>

<div class="screen">
  {#each rows as row, number (number)}
    <div>
      {#each row as span, place (place)}
        {const [color, background] = $derived(coloursOf(span))}
        <span style:color style:background class={{ bold: span.bold }}>{span.text}</span>
      {/each}
    </div>
  {/each}
</div>

<style>
  .screen {
    width: fit-content;
    max-width: 100%;
    padding: 0.5rem;
    overflow-x: auto;
    background: #000;
    font-family: monospace;
    line-height: 1.2;
  }
  .screen div {
    display: flex;
  }
  span {
    white-space: pre;
  }
  .bold {
    font-weight: bold;
  }
</style>
