<!-- The buttons that offer, withdraw, claim and release. Each is for those of the machines that it fits. -->
<script lang="ts">
  import { isReleasable, poolOf, type Pooled } from '../site/claims';
  import type { Machine } from '../site/machine';
  import type { PooledVerb } from '../site/permissions';
  import { session } from '../site/session.svelte';
  import ClaimDialog from './ClaimDialog.svelte';
  import { release, withdraw } from './claims';
  import { sparing } from './maintenance';
  import OfferDialog from './OfferDialog.svelte';
  import { propose } from './plan.svelte';
  import PooledActions from './PooledActions.svelte';

  const { machines }: { machines: Machine[] } = $props();
  const may = (verb: PooledVerb, name: string) => session.offers(verb, 'pooled', { name });
  const mayClaim = ({ pool }: Pooled) => session.offers('claim', 'pools', { name: pool });
  const namesOf = (items: Pooled[]) => items.map((it) => it.machine);
  const pooledOf = ({ name, claim }: Machine) => (claim && poolOf(claim) ? [{ ...claim, machine: name }] : []);

  const unlocked = $derived(machines.filter((it) => !it.locked));
  const outside = $derived(unlocked.filter((it) => !poolOf(it.claim) && may('offer', it.name)).map((it) => it.name));
  const withdrawable = $derived(
    machines.flatMap(pooledOf).filter((it) => it.phase !== 'held' && may('withdraw', it.machine)),
  );
  const inService = $derived(unlocked.filter((machine) => !machine.maintenance && !machine.retired));
  const free = $derived(inService.flatMap(pooledOf).filter((it) => it.phase === 'free' && mayClaim(it)));
  const releasable = $derived(
    unlocked.flatMap(pooledOf).filter((it) => isReleasable(it) && may('release', it.machine)),
  );
  // A claim is from one pool.
  const pool = $derived(free.every((it) => it.pool === free[0]?.pool) ? free[0]?.pool : undefined);
  /** A dialog keeps its machines, whatever becomes of them while it is open. */
  let offering = $state.raw<string[]>();
  let claiming = $state.raw<{ pool: string; names: string[] }>();
</script>

{#if outside.length}
  <button onclick={() => (offering = outside)}>Offer…</button>
{/if}
{#if pool}<button onclick={() => (claiming = { pool, names: namesOf(free) })}>Claim…</button>{/if}
<PooledActions items={machines.flatMap(pooledOf)} chosen={machines.length} />
{#if releasable.length}<button onclick={() => propose(sparing(namesOf(releasable), release, machines.length))}>
    Release…
  </button>{/if}
{#if withdrawable.length}<button onclick={() => propose(withdraw(namesOf(withdrawable)))}>Withdraw…</button>{/if}

{#if offering}<OfferDialog names={offering} onclose={() => (offering = undefined)} />{/if}
{#if claiming}<ClaimDialog pool={claiming.pool} names={claiming.names} onclose={() => (claiming = undefined)} />{/if}
