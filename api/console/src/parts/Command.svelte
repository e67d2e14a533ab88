<!-- A text to copy, mostly a command line. -->
<script lang="ts">
  const { text, label = 'Command' }: { text: string; label?: string } = $props();
  let copied = $state('');
</script>

<div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (It scrolls.) -->
  <pre tabindex="0" role="group" aria-label={label}>{text}</pre>
  <button type="button" class="quiet" onclick={() => navigator.clipboard.writeText(text).then(() => (copied = text))}>
    {copied === text ? 'Copied' : 'Copy'}
  </button>
</div>

<style>
  div {
    display: flex;
    align-items: start;
    border-radius: 4px;
    background: var(--raised);
  }
  pre {
    flex: 1;
    min-width: 0;
    max-height: 10rem;
    overflow: auto;
  }
  button {
    margin: 0.375rem;
  }
</style>
