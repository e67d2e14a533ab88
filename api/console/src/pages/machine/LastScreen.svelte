<!-- The last recorded screen of a machine. It is read only on request, because it may show secrets and a read is audited. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Loaded from '../../parts/Loaded.svelte';
  import { query } from '../../site/query.svelte';
  import SerialScreen from './SerialScreen.svelte';

  const { uuid }: { uuid: string } = $props();
  let askedFor = $state('');
  const isAsked = $derived(askedFor === uuid);
  const recorded = query(() => isAsked && (() => read('/machines/{key}/console', { $: askedFor })), { everyMs: 5000 });
</script>

{#if isAsked}
  <h2>Last screen</h2>
  <Loaded answer={recorded}>
    {#snippet children({ screen })}
      {#if screen.length}<SerialScreen rows={screen} />{:else}<p class="muted">Nothing is recorded.</p>{/if}
    {/snippet}
  </Loaded>
{:else}
  <p><button onclick={() => (askedFor = uuid)}>Show its last screen</button></p>
{/if}
