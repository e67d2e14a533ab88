<script lang="ts">
  import { powerOf, type Power } from '../site/power';
  import Ago from './Ago.svelte';
  import Status from './Status.svelte';

  const { power }: { power: Power } = $props();
  const { tone, word, since } = $derived(powerOf(power));
</script>

<span title={power?.problem ?? power?.order?.why}><Status {tone}>{word}</Status></span>
{#if since}<span class="muted">· <Ago time={since} isBare /></span>{/if}
