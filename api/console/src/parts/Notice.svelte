<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { Tone } from '../site/machine';
  import Said from './Said.svelte';
  import Status from './Status.svelte';

  const { tone, text, children }: { tone: Tone; text?: string; children?: Snippet } = $props();
</script>

<div class="notice" data-tone={tone} role={tone === 'failed' ? 'alert' : 'status'}>
  <Status {tone} />
  <div class="grow">
    {#if text}<Said {text} />{/if}{@render children?.()}
  </div>
</div>

<style>
  .notice {
    display: flex;
    align-items: baseline;
    gap: 0.5rem;
    padding: 0.5rem 0.75rem;
    border-radius: 4px;
    background: var(--raised);
  }
  [data-tone='good'] {
    background: var(--good-tint);
  }
  [data-tone='late'] {
    background: var(--late-tint);
  }
  [data-tone='failed'] {
    background: var(--failed-tint);
  }
</style>
