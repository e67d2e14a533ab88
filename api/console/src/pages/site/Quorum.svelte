<!-- Whether the cluster can write, and how many more nodes it can lose. -->
<script lang="ts">
  import type { Schema } from '../../api/types';
  import Status from '../../parts/Status.svelte';
  import { count } from '../../site/words';

  const { cluster }: { cluster: Schema['Cluster'] } = $props();
  const voters = $derived(cluster.nodes.filter((it) => it.role !== 'learner'));
  const live = $derived(voters.filter((node) => node.live && !node.fault));
  // Without a quorum no node is healthy, which needs no mention.
  const unhealthy = $derived(live.filter((node) => node.health_reason && node.health !== 'no_quorum').length);
  const working = $derived(live.length - unhealthy);
  const needed = $derived(Math.floor(voters.length / 2) + 1);
  const counted = $derived(
    `${live.length} of ${count(voters.length, 'node')} live${unhealthy ? `, ${unhealthy} not healthy` : ''}`,
  );
</script>

<p role="status" aria-label="Quorum">
  {#if !cluster.quorum}
    <Status tone="failed"><strong>No quorum: {counted}, {needed} needed</strong></Status>
  {:else if working < voters.length}
    <Status tone="late">Quorum OK: {counted}{working <= needed ? ', no other may fail' : ''}</Status>
  {:else}
    <Status tone="good">Quorum OK: {counted}</Status>
  {/if}
</p>
