<script lang="ts">
  import { lookOf } from '../site/health';
  import Status from './Status.svelte';

  const { level, faults = [], suffix = '' }: { level?: string | null; faults?: string[]; suffix?: string } = $props();
  const look = $derived(lookOf(level));
</script>

<Status tone={look?.tone ?? 'unknown'}>{look?.word ?? 'Unknown'}{suffix}</Status>
{#if faults.length}<span class="muted">· {faults.join(', ')}</span>{/if}
