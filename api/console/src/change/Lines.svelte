<script lang="ts">
  const { lines }: { lines: string[] } = $props();
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex (It scrolls.) -->
<div class="mono" tabindex="0" role="group" aria-label="Difference">
  {#each lines as line, at (at)}<div data-sign={line[0]}>{line[0]} {line.slice(1)}</div>{/each}
</div>

<style>
  [role='group'] {
    max-height: 20rem;
    overflow: auto;
    padding: 0.25rem 0;
    border-radius: 4px;
    background: var(--raised);
  }
  [data-sign] {
    padding: 0 0.75rem;
    white-space: pre-wrap;
  }
  [data-sign='+'] {
    background: var(--good-tint);
  }
  [data-sign='-'] {
    background: var(--failed-tint);
  }
</style>
