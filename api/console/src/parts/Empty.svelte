<!-- An empty list is the first lesson: what belongs here, a button, and the command. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Command from './Command.svelte';

  const { text, command, children }: { text: string; command?: string; children?: Snippet } = $props();
</script>

<div class="stack empty">
  <p>{text}</p>
  {#if children}<div class="row">{@render children()}</div>{/if}
  {#if command}<Command text={command} />{/if}
</div>

<style>
  .empty {
    max-width: 36rem;
    padding: 1rem 0;
  }
</style>
