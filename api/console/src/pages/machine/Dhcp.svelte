<!-- All that DHCP says about the cards of a machine. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import Said from '../../parts/Said.svelte';
  import { within, type Card, type Foreseen, type Refused } from '../../site/why';
  import { count } from '../../site/words';

  const { cards }: { cards: Card[] } = $props();
  const isRefusal = ({ reason }: Refused) => reason !== 'not_for_proxy';
  const isProxy = ({ reason, address }: Foreseen) => reason === 'not_for_proxy' || address === '0.0.0.0';
  const refused = $derived(cards.flatMap((card) => card.refusals).filter(isRefusal).length);
  const unheard = $derived([...new Set(cards.flatMap((card) => card.unheard))]);
</script>

<details>
  <summary>What DHCP says{refused ? `: ${count(refused, 'refusal')}` : ''}</summary>
  <div class="stack">
    {#each cards as { mac, refusals, now, dhcp6 = [] } (mac)}
      <ul class="list" aria-label="DHCP for {mac}">
        <li class="mono">{mac}</li>
        {#each refusals as it, at (at)}
          <li>
            {it.node}
            {it.outcome === 'nak' ? 'refused' : 'did not answer'} its {it.type.toUpperCase()}{within(it.subnets)}
            <span class="muted">({count(it.times, 'time')}, last <Ago time={it.at} />).</span>
            <Said text="{it.why}." />
            {#if it.resolved}<strong>This cause is gone.</strong>{/if}
          </li>
        {/each}
        {#each now as it, at (at)}
          <li>
            In {it.subnets?.join(', ') || 'its network'}
            {#if isProxy(it)}another DHCP server gives it an address, and Muster tells it what to boot (proxy mode).{:else}it
              would now get {it.address ?? 'no answer'}.
              {#if it.why}<Said text="{it.why}." />{/if}{/if}
          </li>
        {/each}
        {#each dhcp6 as { subnet6, address6, why } (subnet6)}
          <li>
            In the IPv6 subnet {subnet6} it would now get {address6 ?? 'no answer'}.
            {#if why}<Said text="{why}." />{/if}
          </li>
        {/each}
        {#if !now.length && !dhcp6.length}<li>No subnet that you see would answer it.</li>{/if}
      </ul>
    {/each}
    {#if unheard.length}<p class="muted">What {unheard.join(' and ')} refused is not known: no answer came.</p>{/if}
  </div>
</details>
