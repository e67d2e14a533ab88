<!-- A short table. It scrolls sideways where it does not fit. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  interface Props {
    label: string;
    columns: string[];
    /** The columns that a phone leaves out. Their cells have the class `wide`. */
    wide?: string[];
    children: Snippet;
  }

  const { label, columns, wide = [], children }: Props = $props();
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex (It scrolls.) -->
<div role="group" aria-label={label} tabindex="0">
  <table>
    <thead>
      <tr>
        {#each columns as column (column)}
          <th scope="col" class={{ wide: wide.includes(column) }}>
            {#if column}{column}{:else}<span class="unseen">Actions</span>{/if}
          </th>
        {/each}
      </tr>
    </thead>
    <tbody>{@render children()}</tbody>
  </table>
</div>

<style>
  div {
    position: relative;
    overflow-x: auto;
  }
</style>
