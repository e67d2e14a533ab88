<!-- Folds buttons into a menu. Closing it hides only the buttons, so that the dialogs among them stay open. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  const { children }: { children: Snippet } = $props();
  let isOpen = $state(false);
  let button = $state<HTMLElement>();

  function close() {
    if (isOpen) button?.focus();
    isOpen = false;
  }

  function closeOutside({ target }: Event) {
    if (target instanceof Element && !button?.parentElement?.contains(target)) isOpen = false;
  }
</script>

<svelte:window
  onkeydown={(event) => event.key === 'Escape' && close()}
  onclick={closeOutside}
  onfocusin={closeOutside}
/>

<div class="menu">
  <button bind:this={button} aria-expanded={isOpen} onclick={() => (isOpen = !isOpen)}>
    Actions <span aria-hidden="true">▾</span>
  </button>
  <div class={['items', { open: isOpen }]} role="presentation" onclickcapture={close}>{@render children()}</div>
</div>

<style>
  .menu {
    position: relative;
  }
  button:not(:has(+ .items > :global(button))),
  .items:not(.open) > :global(button) {
    display: none;
  }
  .open {
    position: absolute;
    right: 0;
    z-index: 2;
    display: grid;
    width: max-content;
    margin-top: 0.25rem;
    padding: 0.25rem;
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--page);
    box-shadow: 0 4px 16px #0004;
  }
  .open > :global(button) {
    justify-content: start;
    border: 0;
  }
</style>
