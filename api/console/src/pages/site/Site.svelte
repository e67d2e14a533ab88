<script lang="ts">
  import { read } from '../../api/request';
  import * as later from '../../later';
  import Heading from '../../parts/Heading.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { live } from '../../site/live.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import Attention from './Attention.svelte';
  import { poolsOf } from './facts';
  import FirstSteps from './FirstSteps.svelte';
  import LastHour from './LastHour.svelte';
  import Nodes from './Nodes.svelte';
  import Outages from './Outages.svelte';
  import Pools from './Pools.svelte';
  import Quorum from './Quorum.svelte';
  import Tally from './Tally.svelte';

  const may = $derived(session.may('read', 'cluster'));
  const cluster = query(() => may && (() => read('/cluster')), { on: ['node'], everyMs: 1000 });
  const health = $derived(
    cluster.value &&
      [cluster.value.quorum, ...cluster.value.nodes.map((it) => [it.live, it.draining, it.fault, it.health])].join(),
  );
  // A diagnosis asks all nodes, so it is read seldom.
  const diagnosis = query(() => health && (() => read('/diagnosis', { quick: 'true' })), {
    on: ['alert', 'node', 'subnet', 'subnet6', 'medium', 'bootenv', 'settings', 'job', 'power'],
    everyMs: 30_000,
    restMs: 5000,
    keeps: true,
  });
  const pools = $derived(poolsOf(diagnosis.value));
  const isNew = $derived(
    live.machines && !live.machines.some((it) => it.install) && session.offers('write', 'subnets'),
  );
</script>

<Heading title="Site" />
<div class="parts">
  <section class="stack" id="nodes">
    <div class="row">
      <h2 class="grow">Nodes</h2>
      {#if may}<a href={to(['upgrade'])}>Upgrade</a>{/if}
    </div>
    <Lacking verb="read" kind="cluster" />
    {#if may}
      <Loaded answer={cluster}>
        {#snippet children(it)}
          <Quorum cluster={it} />
          <Nodes
            nodes={it.nodes}
            addresses={it.service_addresses}
            unconfirmed={it.unconfirmed_nodes}
            diagnosis={diagnosis.value}
          />
          {#if it.nodes.length > 1}<Outages nodes={it.nodes} rooms={it.rooms} />{/if}
        {/snippet}
      </Loaded>
    {/if}
  </section>
  <div class="needs"><Attention {diagnosis} isAsked={may} /></div>
  <div class="sections numbers">
    {#if isNew}<FirstSteps />{/if}
    {#if live.machines?.length}<Tally machines={live.machines} />{/if}
    {#if pools.length}<Pools {pools} />{/if}
  </div>
  <div class="hour"><LastHour /></div>
</div>

{#if session.may('admin', 'cluster')}
  {#await later.reviews() then { default: Reviews }}
    <Reviews />
  {:catch}
    <Notice tone="late" text="The buttons of this page could not be fetched. Load the page again." />
  {/await}
{/if}

<style>
  .parts > * {
    margin-bottom: 2rem;
  }
  /* Each column goes on right below its first part, however long the other one is. */
  @media (min-width: 62rem) {
    .parts {
      display: grid;
      grid-template: 'nodes needs' auto 'numbers needs' auto 'numbers hour' 1fr / minmax(0, 1fr) minmax(0, 1fr);
      column-gap: 3rem;
    }
    .needs {
      grid-area: needs;
    }
    .numbers {
      grid-area: numbers;
    }
    .hour {
      grid-area: hour;
    }
  }
</style>
