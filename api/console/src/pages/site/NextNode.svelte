<!-- Whether the next node of an upgrade may go now, what the site lacks meanwhile, and the commands for it. -->
<script lang="ts">
  import { read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { drain } from '../../change/cluster';
  import { propose } from '../../change/plan.svelte';
  import Command from '../../parts/Command.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';

  const props: { name: string; upgrade: Schema['Upgrade']; nodes: Schema['ClusterNode'][] } = $props();
  // Unlike the prop, this changes only with the name.
  const name = $derived(props.name);
  const { to, left, under_way, not_now, impact = [] } = $derived(props.upgrade);
  const present = $derived(props.nodes.find((it) => it.name === name)?.version ?? '');
  const goesBack = $derived(to.localeCompare(present, 'en', { numeric: true }) < 0);
  const outage = query(
    () => {
      const nodes = name;
      return () => read('/cluster/outage', { nodes });
    },
    { on: ['node'], everyMs: 2000 },
  );
</script>

<h2>{name} is next</h2>
{#if under_way}
  <Notice tone="busy" text={`Node \`${name}\` is drained. Install ${to} on it, and start it again.`} />
{:else if not_now.length}
  {#each not_now as why (why)}<Notice tone="late" text="It may not go now: {why}." />{/each}
{:else if props.nodes.length === 1}
  <Notice tone="late" text="It is the only node. While it restarts, no machine can boot, and this page is not live." />
{:else}
  <Loaded answer={outage}>
    {#snippet children({ problem })}
      {#if problem}
        <Notice tone="late" text="Without it, {problem}." />
      {:else}
        <Notice tone="good" text="It may go now. The other nodes keep the site running." />
      {/if}
    {/snippet}
  </Loaded>
{/if}
{#if under_way || !not_now.length}
  {#each impact as text (text)}<Notice tone="late" text="{text}." />{/each}
  <p>
    With the .deb or the RPM, run one of these on {name}. It drains the node, restarts it, and waits until it is ready.
  </p>
  <Command text="apt install {goesBack ? '--allow-downgrades ' : ''}./muster_{to}-1_amd64.deb" />
  <Command text="dnf {goesBack ? 'downgrade' : 'install'} ./muster-{to}-1.x86_64.rpm" />
  <p>Without the package, drain the node first. Then replace its binary and start it again.</p>
  {#if !under_way && session.offers('admin', 'cluster')}
    <p><button onclick={() => propose(drain(name))}>Drain {name}…</button></p>
  {/if}
{/if}
{#if left.length > 1}<p class="muted">The order is {left.join(', ')}. The leader comes last.</p>{/if}
