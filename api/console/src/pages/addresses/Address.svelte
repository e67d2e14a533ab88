<!-- Who has an address, and who had it. -->
<script lang="ts">
  import { path, read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { propose, single } from '../../change/plan.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { live } from '../../site/live.svelte';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { capital, command, exact, line } from '../../site/words';

  const { address, isProxied }: { address: string; isProxied: boolean } = $props();
  const holder = $derived(isProxied ? live.machines?.find((machine) => machine.address === address) : undefined);
  const story = query(() => () => read('/leases/{key}/why', { $: address }), { on: ['reservation'], everyMs: 2000 });
  // The URL has the time in UTC, so that it means the same to a colleague elsewhere.
  const asked = $derived(Date.parse(route.query.at ?? '') || undefined);
  const local = $derived(
    asked && new Date(asked - new Date(asked).getTimezoneOffset() * 60_000).toISOString().slice(0, 16),
  );
  const past = query(() => {
    const time = asked && new Date(asked).toISOString();
    return !!time && (() => read('/leases/{key}/at', { $: address, time }));
  });

  function ask(text: string) {
    if (!text || Date.parse(text) > 0) route.replace(route.with({ at: text && new Date(text).toISOString() }));
  }

  /** The `until` of a running lease is later than the expiry that its client knows. */
  function periodOf({ state, since, until, promised_until }: Schema['PastLease']): string {
    if (state !== 'bound' && until) return `from ${exact(since)} to ${exact(until)}`;
    return `since ${exact(since)}${promised_until ? `; the lease expires ${exact(promised_until)}` : ''}`;
  }

  const end = () =>
    propose({
      title: `End the lease of ${address}`,
      did: () => `Ended the lease of ${address}`,
      verb: 'End the lease',
      command: command('leases', 'delete', address),
      run: single(address, { method: 'DELETE', path: path`/leases/${address}` }),
      danger: 'The client is not told, and may use the address until it renews it.',
    });
</script>

{#snippet client({
  machine,
  hostname,
  mac,
}: {
  machine?: string | null;
  hostname?: string | null;
  mac?: string | null;
})}
  {#if machine}<a href={to(['machines', machine])}>{machine}</a>{:else}{hostname ?? ''}{/if}
  <span class="mono muted nowrap">{mac ?? ''}</span>
{/snippet}

<section class="stack" aria-label="Address {address}">
  <h2 {@attach (it) => it.scrollIntoView({ block: 'nearest' })}>{address}</h2>
  <Loaded answer={story}>
    {#snippet children({ leases, reservations, history })}
      {const lease = $derived(leases.find((it) => it.address === address && !it.free))}
      <dl>
        <dt>Now</dt>
        <dd>
          {#if lease?.state === 'bound'}
            {@render client(lease)}
          {:else if holder}
            <a href={to(['machines', holder.name])}>{holder.name}</a>, from another DHCP server
          {:else if lease}
            {lease.state === 'declined' ? 'In conflict' : 'Not free yet'}
          {:else}
            {isProxied ? 'Not known: another DHCP server gives out this address' : 'Not leased'}
          {/if}
        </dd>
        {#if lease?.state === 'bound'}
          {#if lease.hostname}<dt>Host name</dt>
            <dd>{lease.hostname}</dd>{/if}
          <dt>Leased</dt>
          <dd><Ago time={lease.bound_at} /> by {lease.node} <span class="muted">({lease.rule})</span></dd>
          <dt>Expires</dt>
          <dd><Ago time={lease.promised_until} /></dd>
        {:else if lease}
          <dt>Last client</dt>
          <dd>{@render client(lease)}</dd>
          <dt>Free</dt>
          <dd><Ago time={lease.held_until} /></dd>
        {/if}
        {#each reservations as it, at (at)}
          <dt>Reserved for</dt>
          <dd>
            <a href={to(['objects', 'reservations', line(it.address)])}>
              {line(it.machine ?? it.mac ?? it.client_id ?? it.circuit_id ?? it.uuid ?? it.remote_id)}
            </a>
          </dd>
        {/each}
      </dl>
      {#each lease?.kept?.why ?? [] as text (text)}<Notice
          tone={lease?.state === 'declined' ? 'failed' : 'off'}
          {text}
        />{/each}
      <div class="row">
        {#if !reservations.length && session.offers('write', 'reservations')}
          <a
            class="button"
            href={to(['objects', 'reservations'], {
              new: 1,
              address,
              ...(lease?.machine ? { machine: lease.machine } : { mac: lease?.mac }),
            })}
          >
            Reserve…
          </a>
        {/if}
        {#if lease && session.offers('delete', 'leases')}<button onclick={end}>End the lease…</button>{/if}
      </div>
      <label class="field">
        <span>Who had it at</span><input
          type="datetime-local"
          value={local ?? ''}
          onchange={(event) => ask(event.currentTarget.value)}
        />
      </label>
      {#if asked}
        <Loaded answer={past}>
          {#snippet children({ lease: then, partial })}
            <p role="status">
              {#if then}{@render client(then)} {periodOf(then)}{:else}Nobody{partial ? ' that you may see' : ''}.{/if}
            </p>
          {/snippet}
        </Loaded>
      {/if}
      {#if history.length}
        <h3>Before</h3>
        <ol class="list">
          {#each history.toSorted((one, other) => other.revision - one.revision) as it, at (at)}
            <li>{capital(it.what)} <span class="muted"><Ago time={it.at} /></span> {@render client(it)}</li>
          {/each}
        </ol>
      {/if}
    {/snippet}
  </Loaded>
</section>

<style>
  /* Where there is no room beside the map, this stands above it. */
  @media (max-width: 64rem) {
    section {
      order: -1;
    }
    h2 {
      scroll-margin-top: 4rem;
    }
  }
</style>
