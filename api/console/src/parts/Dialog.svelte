<!-- Is open for as long as it exists. The browser keeps the focus inside, and closes it with Escape. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { session } from '../site/session.svelte';

  interface Props {
    title: string;
    onclose: () => void;
    onsubmit?: () => void;
    children: Snippet;
    buttons?: Snippet;
    /** Whether it has to stay open. */
    isBusy?: boolean;
  }

  const { title, onclose, onsubmit, children, buttons, isBusy = false }: Props = $props();
  const id = $props.id();

  function show(dialog: HTMLDialogElement) {
    // It gives way to the page for signing in, and comes back with what was typed.
    if (session.hasEnded) return;
    const opener = document.activeElement;
    dialog.showModal();
    return () => {
      dialog.close();
      if (opener instanceof HTMLElement) opener.focus();
    };
  }
</script>

<dialog {@attach show} aria-labelledby={id} oncancel={(event) => (event.preventDefault(), isBusy || onclose())}>
  <form class="stack" onsubmit={(event) => (event.preventDefault(), onsubmit?.())}>
    <h2 {id}>{title}</h2>
    {@render children()}
    <div class="row buttons">
      <button type="button" disabled={isBusy} onclick={onclose}>Close</button>
      {@render buttons?.()}
    </div>
  </form>
</dialog>

<style>
  dialog {
    width: min(44rem, 100vw - 1rem);
    max-width: none;
    padding: var(--margin);
    border: 1px solid var(--line);
    border-radius: 6px;
    background: var(--page);
    color: inherit;
    box-shadow: 0 12px 40px #0005;
  }
  dialog::backdrop {
    background: #0007;
  }
  .buttons {
    justify-content: end;
    margin-top: 0.5rem;
  }
</style>
