<!-- What a machine would get. -->
<script lang="ts">
  const { label, text }: { label: string; text: string } = $props();
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex (It scrolls.) -->
<pre tabindex="0" role="group" aria-label={label}>{text || '(empty)'}</pre>

<style>
  pre {
    max-height: 70vh;
    overflow: auto;
  }
</style>
