<!-- The title of a group in a table. Its check box ticks all rows of the group. -->
<script lang="ts">
  import { number } from '../site/words';
  import type { Selection } from './selection.svelte';

  interface Props {
    title: string;
    keys: string[];
    columns: number;
    selection?: Selection;
  }

  const { title, keys, columns, selection }: Props = $props();
  const ticked = $derived(keys.filter((key) => selection?.has(key)).length);
</script>

<span role="rowheader" aria-colspan={columns + (selection ? 1 : 0)}>
  {#if selection}
    <input
      type="checkbox"
      aria-label="Choose the group {title}"
      checked={ticked === keys.length}
      indeterminate={ticked > 0 && ticked < keys.length}
      onchange={() => selection.set(keys, ticked < keys.length)}
    />
  {/if}
  <strong class="clip">{title}</strong>
  <span class="muted nowrap">({number(keys.length)})</span>
</span>

<style>
  [role='rowheader'] {
    display: flex;
    grid-column: 1 / -1;
    align-items: center;
    gap: 0.5rem;
    height: calc(var(--row) - 1px);
    background: var(--raised);
  }
  input {
    margin-inline: 0.25rem 0.75rem;
  }
</style>
