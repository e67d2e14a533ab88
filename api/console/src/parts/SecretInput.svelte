<!-- A field for a secret. Its value is exactly what was typed or pasted, and is shown only on request. -->
<script lang="ts">
  import { tick } from 'svelte';
  import type { HTMLAttributes } from 'svelte/elements';

  interface Props extends HTMLAttributes<HTMLElement> {
    value: string;
    /** Whether it begins with room for several lines. Any gets that when lines are pasted, or by Shift+Enter. */
    hasLines?: boolean;
    placeholder?: string;
    required?: boolean;
    readonly?: boolean;
  }

  let { value = $bindable(), hasLines = false, ...others }: Props = $props();
  let isShown = $state(false);
  let hasGrown = $state(false);
  let field = $state<HTMLInputElement | HTMLTextAreaElement>();
  // A browser may send what it checks for spelling to its maker.
  const common = $derived({ ...others, spellcheck: false, autocapitalize: 'off' as const });

  $effect(() => {
    if (!value) isShown = false;
    if (value.includes('\n')) hasGrown = true;
  });

  /** A password field would drop the line ends. */
  async function insertLines(event: Event, lines: string) {
    if (!field || others.readonly) return;
    event.preventDefault();
    const start = value.slice(0, field.selectionStart ?? 0) + lines;
    value = start + value.slice(field.selectionEnd ?? 0);
    await tick();
    field.focus();
    field.setSelectionRange(start.length, start.length);
  }

  function onpaste(event: ClipboardEvent) {
    const pasted = event.clipboardData?.getData('text') ?? '';
    if (pasted.trim().includes('\n')) void insertLines(event, pasted);
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key === 'Enter' && event.shiftKey) void insertLines(event, '\n');
  }
</script>

<span class="secret">
  {#if hasLines || hasGrown || value.includes('\n')}
    <textarea {...common} bind:this={field} bind:value class={{ masked: !isShown }} rows="4" autocomplete="off"
    ></textarea>
  {:else}
    <input
      {...common}
      bind:this={field}
      bind:value
      type={isShown ? 'text' : 'password'}
      autocomplete="new-password"
      {onpaste}
      {onkeydown}
    />
  {/if}
  {#if value}
    <button
      type="button"
      class="quiet"
      aria-label="Show what is typed"
      title="Show what is typed"
      aria-pressed={isShown}
      onclick={() => (isShown = !isShown)}
    >
      <svg viewBox="0 0 16 16" width="16" height="16" fill="none" stroke="currentColor" aria-hidden="true">
        <path d="M1 8q7-9 14 0q-7 9-14 0z" /><circle cx="8" cy="8" r="2" />
        {#if isShown}<path d="M2 14L14 2" />{/if}
      </svg>
    </button>
  {/if}
</span>

<style>
  .secret {
    position: relative;
    display: block;
  }
  input,
  textarea {
    display: block;
    width: 100%;
    padding-right: var(--control);
  }
  :is(input, textarea):read-only {
    border-color: var(--line);
    background: var(--raised);
  }
  [aria-invalid='true'] {
    border-color: var(--failed);
  }
  .masked {
    -webkit-text-security: disc;
  }
  button {
    position: absolute;
    top: 0;
    right: 0;
    width: var(--control);
    height: var(--control);
    background: none;
  }
</style>
