<!-- Says when what the page shows is old, and when it would not survive its node. -->
<script lang="ts">
  import { link } from '../api/link.svelte';
  import Ago from '../parts/Ago.svelte';
  import Notice from '../parts/Notice.svelte';
  import Said from '../parts/Said.svelte';
  import { live } from '../site/live.svelte';
  import { route } from '../site/route.svelte';
  import { some } from '../site/words';
  import OtherVersion from './OtherVersion.svelte';

  const name = $derived(link.name);
  const isAlone = $derived(link.unreachable.length > 0 && link.unreachable.length >= link.nodes.length - 1);

  $effect(() => {
    if (name && link.health === 'ready') void link.tryOthers();
  });
</script>

{#if link.health === 'silent'}
  <Notice tone="failed">
    <strong>No node answers.</strong> What you see was current <Ago time={link.readyAt} />. The page keeps trying, and
    keeps what you have typed.
  </Notice>
{:else if link.health === 'otherVersion'}
  <OtherVersion />
{:else if link.health === 'waiting'}
  <Notice tone="failed">
    <strong>{link.lacksQuorum ? 'The cluster has no quorum.' : 'No node is ready.'}</strong>
    You see what {name} knew <Ago time={link.readyAt} />, and nothing can be changed.
    {#if link.lacksQuorum}Start the nodes that are not live.{:else}<Said text={link.why} />.{/if}
  </Notice>
{:else if live.trouble}
  <Notice tone="late" text="Changes do not arrive: {live.trouble}" />
{:else if isAlone && !route.parts.length}
  <Notice tone="unknown">
    This page cannot fail over to another node, because your browser cannot reach {some(
      link.unreachable.map((it) => it.name),
    )}. It probably does not trust the <a href="/ca.pem" download="muster-ca.pem">CA certificate of the site</a>.
    Compare that file with <code>ca.pem</code> in a node's data directory before you import it.
  </Notice>
{/if}
