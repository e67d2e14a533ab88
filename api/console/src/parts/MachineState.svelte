<script lang="ts">
  import { STATES, detailOf, stateOf, type Machine } from '../site/machine';
  import Status from './Status.svelte';

  const { machine, detail }: { machine: Machine; detail?: string } = $props();
  const { tone, word } = $derived(STATES[stateOf(machine)]);
  const text = $derived(detail ?? detailOf(machine).text);
</script>

<Status {tone}>{word}</Status>
{#if text}<span class="muted">· {text}</span>{/if}
