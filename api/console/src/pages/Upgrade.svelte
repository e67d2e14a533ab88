<!-- Which node is next, whether it may go now, and the command for it. -->
<script lang="ts">
  import { read } from '../api/request';
  import { drain, finalize } from '../change/cluster';
  import { propose } from '../change/plan.svelte';
  import Ago from '../parts/Ago.svelte';
  import Command from '../parts/Command.svelte';
  import Heading from '../parts/Heading.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Notice from '../parts/Notice.svelte';
  import { query } from '../site/query.svelte';
  import { route } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { capital } from '../site/words';
  import Nodes from './site/Nodes.svelte';

  const typed = $derived(route.query.to ?? '');
  const version = $derived(/^v?(\d+\.\d+\.\d+\S*)$/.exec(typed.trim())?.[1]);
  const isAdmin = $derived(session.offers('admin', 'cluster'));
  const freshness = { on: ['node', 'schema'], everyMs: 1000 };
  const cluster = query(() => () => read('/cluster'), freshness);
  const upgrade = query(() => {
    const to = version;
    return () => read('/cluster/upgrade', { to, consistency: 'local' });
  }, freshness);
</script>

<Heading title="Upgrade" />
<div class="sections narrow">
  <section class="stack">
    <label class="choice">
      To version <input
        size="10"
        placeholder={upgrade.value?.to}
        value={typed}
        oninput={(event) => route.replace(route.with({ to: event.currentTarget.value }))}
      />
    </label>
    <Loaded answer={upgrade}>
      {#snippet children({ to, left, under_way, not_now, schema, supported_schema, raise_due, steps = [] })}
        {const next = $derived(under_way ?? left[0])}
        {#if next}
          <h2>{next} is next</h2>
          {#if under_way}
            <Notice tone="busy" text={`Node \`${next}\` is drained. Install ${to} on it, and start it again.`} />
          {:else if not_now.length}
            {#each not_now as why (why)}<Notice tone="late" text="It may not go now: {why}." />{/each}
          {:else}
            <Notice tone="good" text="It may go now. The other nodes keep the site running." />
          {/if}
          <p>
            With the .deb or the RPM, run one of these on {next}. It drains the node, restarts it, and waits until it is
            ready.
          </p>
          <Command text="apt install ./muster_{to}-1_amd64.deb" />
          <Command text="dnf install ./muster-{to}-1.x86_64.rpm" />
          <p>Without the package, drain the node first. Then replace its binary and start it again.</p>
          {#if isAdmin && !under_way && !not_now.length}
            <p><button onclick={() => propose(drain(next))}>Drain {next}…</button></p>
          {/if}
          <p class="muted">The order is {left.join(', ')}. The leader comes last.</p>
        {:else if supported_schema > schema}
          <h2>All nodes run {to}</h2>
          <p>
            The cluster still uses the old schema, so you can go back. Once the upgrade is finished, older versions do
            not start.
            {#if raise_due}The cluster finishes it by itself <Ago time={raise_due} />.{/if}
          </p>
          {#if isAdmin}<p>
              <button class="primary" onclick={() => propose(finalize())}>Finish the upgrade…</button>
            </p>{/if}
        {:else}
          <Notice tone="good" text="All nodes run {to}. Type a newer version to see in which order to upgrade." />
        {/if}
        {#if !next && steps.length}
          <h2>Steps that remain</h2>
          {#each steps as { command, reason } (command + reason)}
            <p>{capital(reason)}.</p>
            <Command text={command} />
          {/each}
        {/if}
      {/snippet}
    </Loaded>
  </section>
  <section class="stack">
    <h2>Nodes</h2>
    <Loaded answer={cluster}>{#snippet children({ nodes })}<Nodes {nodes} />{/snippet}</Loaded>
  </section>
</div>
