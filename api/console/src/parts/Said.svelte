<!-- A text of a node. What stands in backticks is shown as code, and nothing becomes markup. -->
<script lang="ts">
  import { capital } from '../site/words';

  const { text }: { text: string } = $props();
  // A text that begins with a path or the name of a field keeps its spelling.
  const parts = $derived(text.replace(/^[a-z]+ /, capital).split(/`([^`\n]+)`/));
</script>

<span>
  {#each parts as part, at (at)}{#if at % 2}<code>{part}</code>{:else}{part}{/if}{/each}
</span>

<style>
  span {
    white-space: pre-line;
  }
</style>
