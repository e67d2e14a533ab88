<!-- Chooses the page by the URL. -->
<script lang="ts" module>
  // The search is fetched together with the pages.
  export { default as Search } from './search/Search.svelte';
</script>

<script lang="ts">
  import kinds from 'virtual:kinds';
  import Reviews from '../change/Reviews.svelte';
  import Heading from '../parts/Heading.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import { pageAt } from '../site/pages';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import Access from './access/Access.svelte';
  import Addresses from './addresses/Addresses.svelte';
  import Audit from './Audit.svelte';
  import Boots from './Boots.svelte';
  import Content from './content/Content.svelte';
  import Discovered from './discovered/Discovered.svelte';
  import DnsNames from './DnsNames.svelte';
  import Install from './install/Install.svelte';
  import Job from './jobs/Job.svelte';
  import Jobs from './jobs/Jobs.svelte';
  import Leases from './Leases.svelte';
  import Machine from './machine/Machine.svelte';
  import Machines from './Machines.svelte';
  import ObjectPage from './ObjectPage.svelte';
  import Objects from './Objects.svelte';
  import Pools from './pools/Pools.svelte';
  import Setup from './setup/Setup.svelte';
  import Sheet from './sheet/Sheet.svelte';
  import Upgrade from './Upgrade.svelte';

  const [page, second, third] = $derived(route.parts);
  const path = $derived(route.parts.join('/'));
  const kind = $derived(kinds.find((it) => it.plural === second));
  const known = $derived(pageAt(route.parts));
</script>

{#key path}
  {#if known?.reads && !session.may('read', known.reads, known.of)}
    <Heading title={known.name} />
    <Lacking verb="read" kind={known.reads} thing={known.of} />
  {:else if page === 'machines'}
    {#if second}<Machine name={second} />{:else}<Machines />{/if}
  {:else if page === 'pools'}
    <Pools />
  {:else if page === 'install'}
    <Install />
  {:else if page === 'setup'}
    <Setup />
  {:else if page === 'import'}
    <Sheet />
  {:else if page === 'discovered'}
    <Discovered />
  {:else if page === 'boots'}
    <Boots />
  {:else if page === 'jobs'}
    {#if second}<Job id={second} />{:else}<Heading title="Jobs" /><Jobs />{/if}
  {:else if page === 'addresses'}
    <Addresses name={second} />
  {:else if page === 'leases'}
    <Leases />
  {:else if page === 'names'}
    <DnsNames name={second} />
  {:else if page === 'content'}
    <Content />
  {:else if page === 'objects' && kind && (third || route.query.new)}
    <ObjectPage {kind} key={third} />
  {:else if page === 'objects' && (kind || !second)}
    <Objects {kind} />
  {:else if page === 'audit'}
    <Audit />
  {:else if page === 'access'}
    <Access />
  {:else if page === 'upgrade'}
    <Upgrade />
  {:else}
    <Heading title="No such page" />
    <p>The console has no page at this address. <a href={to([])}>Go to the first page.</a></p>
  {/if}
{/key}

<Reviews />
