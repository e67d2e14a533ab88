<!-- The buttons that extend or transfer one claim, and that offer machines again which are set aside. -->
<script lang="ts">
  import { onlyClaim, type Pooled } from '../site/claims';
  import { session } from '../site/session.svelte';
  import { offer } from './claims';
  import ExtendDialog from './ExtendDialog.svelte';
  import { propose } from './plan.svelte';
  import TransferDialog from './TransferDialog.svelte';

  const { items }: { items: Pooled[] } = $props();
  const may = (verb: 'write' | 'claim', pool: string) => session.offers(verb, 'pools', { name: pool });
  const claim = $derived(onlyClaim(items));
  const manages = $derived(claim && may('write', claim.pool));
  const holds = $derived(claim && may('claim', claim.pool) && claim.user === session.account?.user);
  const setAside = $derived(items.filter((item) => item.set_aside && may('write', item.pool)));
  // An offer is for one pool.
  const pool = $derived(setAside[0]?.pool);
  const repaired = $derived(setAside.filter((item) => item.pool === pool).map((item) => item.machine));
  let extending = $state.raw<{ pool: string; holder: string }>();
  let transferring = $state<string>();
</script>

{#if manages || holds}<button onclick={() => (extending = claim)}>Extend…</button>{/if}
{#if manages}<button onclick={() => (transferring = claim?.holder)}>Transfer…</button>{/if}
{#if pool}<button onclick={() => propose({ ...offer(repaired, pool), danger: undefined })}>Offer again…</button>{/if}

{#if extending}<ExtendDialog
    pool={extending.pool}
    holder={extending.holder}
    onclose={() => (extending = undefined)}
  />{/if}
{#if transferring}<TransferDialog holder={transferring} onclose={() => (transferring = undefined)} />{/if}
