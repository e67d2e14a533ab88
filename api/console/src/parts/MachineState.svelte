<script lang="ts">
  import { STATES, detailOf, flagOf, statusOf, type Machine } from '../site/machine';
  import Status from './Status.svelte';

  const { machine, detail }: { machine: Machine; detail?: string } = $props();
  const { tone, word } = $derived(STATES[statusOf(machine)]);
  const flag = $derived(flagOf(machine));
  const text = $derived(detail ?? detailOf(machine).text);
</script>

<Status {tone}>{word}</Status>
{#if flag}<span class="muted">·</span> <Status tone={STATES[flag].tone}>{STATES[flag].word}</Status>{/if}
{#if text}<span class="muted">· {text}</span>{/if}
