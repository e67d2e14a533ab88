<script lang="ts">
  import { STATES, detailOf, stateOf, type Machine } from '../site/machine';
  import Status from './Status.svelte';

  const { machine }: { machine: Machine } = $props();
  const { tone, word } = $derived(STATES[stateOf(machine)]);
  const { text } = $derived(detailOf(machine));
</script>

<Status {tone}>{word}</Status>
{#if text}<span class="muted">· {text}</span>{/if}
