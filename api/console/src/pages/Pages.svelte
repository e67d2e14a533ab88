<!-- Chooses the page by the URL. -->
<script lang="ts">
  import kinds from 'virtual:kinds';
  import { review } from '../change/plan.svelte';
  import Review from '../change/Review.svelte';
  import Heading from '../parts/Heading.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import Status from '../parts/Status.svelte';
  import { PAGES } from '../site/pages';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import Access from './access/Access.svelte';
  import Addresses from './addresses/Addresses.svelte';
  import Audit from './Audit.svelte';
  import Boots from './Boots.svelte';
  import Content from './content/Content.svelte';
  import Discovered from './discovered/Discovered.svelte';
  import Install from './install/Install.svelte';
  import Job from './jobs/Job.svelte';
  import Jobs from './jobs/Jobs.svelte';
  import Machine from './machine/Machine.svelte';
  import Machines from './Machines.svelte';
  import ObjectPage from './ObjectPage.svelte';
  import Objects from './Objects.svelte';
  import Sheet from './sheet/Sheet.svelte';
  import Upgrade from './Upgrade.svelte';

  const DONE_MS = 4000;
  const [page, second, third] = $derived(route.parts);
  const path = $derived(route.parts.join('/'));
  const kind = $derived(kinds.find((it) => it.plural === second));
  const known = $derived(PAGES.find((it) => it.path[0] === page));

  $effect(() => {
    if (!review.done) return;
    const timer = setTimeout(() => (review.done = ''), DONE_MS);
    return () => clearTimeout(timer);
  });
  // A plan belongs to the page that has made it.
  $effect(() => {
    void path;
    return () => (review.plan = undefined);
  });
</script>

{#key path}
  {#if known?.reads && !session.may('read', known.reads)}
    <Heading title={known.name} />
    <Lacking verb="read" kind={known.reads} />
  {:else if page === 'machines'}
    {#if second}<Machine name={second} />{:else}<Machines />{/if}
  {:else if page === 'install'}
    <Install />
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

{#if review.plan}{#key review.plan}<Review plan={review.plan} />{/key}{/if}
<div role="status" class:done={review.done}>
  {#if review.done}<Status tone="good">{review.done}</Status>{/if}
</div>

<style>
  .done {
    position: fixed;
    right: 1rem;
    bottom: 1rem;
    z-index: 2;
    padding: 0.5rem 1rem;
    border-radius: 4px;
    background: var(--good-tint);
    box-shadow: 0 4px 16px #0004;
    pointer-events: none;
  }
</style>
