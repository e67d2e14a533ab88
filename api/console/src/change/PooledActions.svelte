<!-- The buttons that extend, rebuild or transfer one claim, and that offer machines again which are set aside. -->
<script lang="ts">
  import { holderOf, onlyClaim, type Pooled } from '../site/claims';
  import type { PooledVerb } from '../site/permissions';
  import { session } from '../site/session.svelte';
  import { offer } from './claims';
  import ExtendDialog from './ExtendDialog.svelte';
  import { sparing } from './maintenance';
  import { propose } from './plan.svelte';
  import RebuildDialog from './RebuildDialog.svelte';
  import TransferDialog from './TransferDialog.svelte';

  /** `chosen` also counts the ticked machines that are in no pool. */
  const { items, chosen }: { items: Pooled[]; chosen: number } = $props();
  const may = (verb: PooledVerb, name: string) => session.offers(verb, 'pooled', { name });
  const claim = $derived(onlyClaim(items));
  const offers = (verb: PooledVerb) => claim && names.every((name) => may(verb, name));
  const setAside = $derived(items.filter((item) => item.set_aside && may('offer', item.machine)));
  // An offer is for one pool.
  const pool = $derived(setAside[0]?.pool);
  const repaired = $derived(setAside.filter((item) => item.pool === pool).map((item) => item.machine));
  const names = $derived(items.filter(holderOf).map((item) => item.machine));
  let rebuilding = $state.raw<{ pool: string; holder: string; names: string[] }>();
  let extending = $state.raw<typeof claim>();
  let transferring = $state<string>();
</script>

{#if offers('extend')}<button onclick={() => (extending = claim)}>Extend…</button>{/if}
{#if claim && offers('rebuild')}<button onclick={() => (rebuilding = { ...claim, names })}>Rebuild…</button>{/if}
{#if offers('transfer')}<button onclick={() => (transferring = claim?.holder)}>Transfer…</button>{/if}
{#if pool}<button
    onclick={() => propose({ ...sparing(repaired, (others) => offer(others, pool), chosen), danger: undefined })}
  >
    Offer again…
  </button>{/if}

{#if extending}<ExtendDialog {...extending} onclose={() => (extending = undefined)} />{/if}
{#if rebuilding}<RebuildDialog {...rebuilding} {chosen} onclose={() => (rebuilding = undefined)} />{/if}
{#if transferring}<TransferDialog holder={transferring} onclose={() => (transferring = undefined)} />{/if}
