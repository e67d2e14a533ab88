<script lang="ts">
  import { readSubnets6 } from '../../api/permitted';
  import { readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Empty from '../../parts/Empty.svelte';
  import Heading from '../../parts/Heading.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { address6Of } from '../../site/ipv6';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import Address from './Address.svelte';
  import { has, numberOf, rangeOf } from './map';
  import Subnet from './Subnet.svelte';

  const { name }: { name?: string } = $props();
  const subnets = query(() => () => readAll<Schema['Subnet']>('/subnets'), { on: ['subnet'] });
  const subnets6 = query(() => readSubnets6, { on: ['subnet6'] });
  const all = $derived(subnets.value?.items ?? []);
  const address = $derived(route.query.address ?? '');
  const subnet = $derived(
    name
      ? all.find((it) => it.name === name)
      : address
        ? all.find((it) => has(rangeOf(it.cidr), numberOf(address)))
        : all[0],
  );
  const mayAdd = $derived(session.offers('write', 'subnets'));
  let typed = $state('');
</script>

<Heading title="Addresses">
  {#if mayAdd && all.length}<a class="button" href={to(['objects', 'subnets'], { new: 1 })}>Add a subnet</a>{/if}
</Heading>
<Lacking verb="read" kind="leases" />

<Loaded answer={subnets}>
  {#if !all.length && subnets6.value?.length}
    <Empty
      text="This site has only IPv6 subnets. They have no leases: the address of a NIC follows from the prefix and its MAC."
      command="muster subnets6 list"
    >
      <a class="button primary" href={to(['objects', 'subnets6'])}>See the IPv6 subnets</a>
    </Empty>
  {:else if !all.length}
    <Empty text="There are no subnets yet. A subnet is a network in which the nodes answer DHCP." command="muster init">
      {#if mayAdd}<a class="button primary" href={to(['objects', 'subnets'], { new: 1 })}>Add a subnet</a>{/if}
    </Empty>
  {:else if session.may('read', 'leases')}
    <div class="row">
      <select
        aria-label="Subnet"
        value={subnet?.name}
        onchange={(event) => route.go(to(['addresses', event.currentTarget.value]))}
      >
        {#each all as it (it.name)}<option value={it.name}>{it.name} · {it.cidr}</option>{/each}
      </select>
      <form
        class="row"
        onsubmit={(event) => (
          event.preventDefault(),
          route.go(to(['addresses'], { address: typed.trim().replace(/\/\d+$/, '') }))
        )}
      >
        <input
          id="search"
          type="search"
          aria-label="Address to look up"
          placeholder="Address"
          required
          bind:value={typed}
        />
        <button>Look up</button>
      </form>
      {#if subnet}<a href={to(['objects', 'subnets', subnet.name])}>Settings of {subnet.name}</a>{/if}
    </div>
    <div class="parts">
      {#if subnet}
        {#key subnet.name}<Subnet {subnet} />{/key}
      {:else if address6Of(address)}
        <p>
          IPv6 addresses have no leases. <a href={to(['machines'], { q: address })}>
            Find the machine with this address.
          </a>
        </p>
      {:else}
        <Notice
          tone="late"
          text={name
            ? `There is no subnet \`${name}\`.`
            : numberOf(address) >= 0
              ? `No subnet has the address \`${address}\`.`
              : `\`${address}\` is not an IPv4 address.`}
        />
      {/if}
      {#if numberOf(address) >= 0}{#key address}<Address {address} isProxied={subnet?.mode === 'proxy'} />{/key}{/if}
    </div>
  {/if}
</Loaded>

<style>
  .parts {
    display: grid;
    grid-template-columns: minmax(0, 57rem) minmax(20rem, 1fr);
    gap: 2rem;
    align-items: start;
  }
  @media (max-width: 64rem) {
    .parts {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
