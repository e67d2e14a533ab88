<!-- What `muster init` does: from the networks of a node to an applied site file. -->
<script lang="ts">
  import { problemOf, read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Heading from '../../parts/Heading.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import Questions from './Questions.svelte';

  // A probe sends packets and takes seconds, so only a person repeats it.
  const probe = () => read('/setup/networks');
  let probed = $state.raw(session.may('write', 'subnets') ? probe() : undefined);
  let chosen = $state(0);

  function probeAgain() {
    chosen = 0;
    probed = probe();
  }

  function serversOf({ dhcp_servers, probe_error }: Schema['NodeNetwork']): string {
    if (dhcp_servers.length) return `DHCP server found: ${dhcp_servers.join(', ')}`;
    return probe_error ? `Could not look for DHCP servers: ${probe_error}` : 'No other DHCP server answered';
  }
</script>

{#snippet otherWays()}
  <p class="row">
    <button onclick={probeAgain}>Look again</button>
    <a href={to(['objects', 'subnets'], { new: 1 })}>Add a subnet by hand</a>
    {#if session.may('write', 'subnets6')}<a href={to(['objects', 'subnets6'], { new: 1 })}>Add an IPv6 subnet</a>{/if}
  </p>
{/snippet}

<Heading title="Set up the site" above={['Site', to([])]} />
<Lacking verb="write" kind="subnets" />

{#if probed}
  {#await probed}
    <p class="muted" aria-busy="true">Looking for networks and their DHCP servers. This takes a few seconds…</p>
  {:then { node, networks, site_keys = [] }}
    {const network = $derived(networks[chosen])}
    <div class="sections narrow">
      <section class="stack">
        <h2 id="networks">On which network of {node} do your machines boot?</h2>
        <div class="stack" role="radiogroup" aria-labelledby="networks">
          {#each networks as found, at (at)}
            <label class="choice">
              <input type="radio" name="network" value={at} bind:group={chosen} />
              <span>
                <strong>{found.suggested.cidr}</strong> on {found.interface}<br /><span class="muted">
                  {serversOf(found)}
                </span>
              </span>
            </label>
          {:else}
            <p>This node has no IPv4 network on which it could serve machines.</p>
          {/each}
        </div>
        {@render otherWays()}
      </section>
      {#if network?.subnet}
        <Notice tone="good">
          This network is already set up, as the subnet <a href={to(['objects', 'subnets', network.subnet])}>
            {network.subnet}
          </a>.
        </Notice>
      {:else if network}
        {#key network}<Questions {network} siteKeys={site_keys} />{/key}
      {/if}
    </div>
  {:catch error}
    <Notice tone="failed" text={problemOf(error).detail} />
    {@render otherWays()}
  {/await}
{/if}
