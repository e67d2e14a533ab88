<!-- The last recorded screen of a machine, if there is one and the user may see it. -->
<script lang="ts">
  import { read } from '../../api/request';
  import { query } from '../../site/query.svelte';
  import SerialScreen from './SerialScreen.svelte';

  const { uuid }: { uuid: string } = $props();
  const machine = $derived(uuid);
  const recorded = query(() => machine && (() => read('/machines/{key}/console', { $: machine })), { everyMs: 5000 });
</script>

{#if recorded.value?.screen.length && !recorded.problem}
  <h2>Last screen</h2>
  <SerialScreen rows={recorded.value.screen} />
{/if}
