<!-- Leads through an upgrade: node by node, and then to its end. -->
<script lang="ts">
  import { read } from '../api/request';
  import { finalize } from '../change/cluster';
  import { propose } from '../change/plan.svelte';
  import Ago from '../parts/Ago.svelte';
  import Command from '../parts/Command.svelte';
  import Heading from '../parts/Heading.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Notice from '../parts/Notice.svelte';
  import Said from '../parts/Said.svelte';
  import { query } from '../site/query.svelte';
  import { route } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import NextNode from './site/NextNode.svelte';
  import Nodes from './site/Nodes.svelte';

  const typed = $derived(route.query.to ?? '');
  const freshness = { on: ['node', 'schema'], everyMs: 1000 };
  const cluster = query(() => () => read('/cluster'), freshness);
  const upgrade = query(
    () => {
      const to = typed.trim();
      return () => read('/cluster/upgrade', { to });
    },
    { ...freshness, keeps: true },
  );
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
      {#snippet children(progress)}
        {const { to, left, refusal, warnings = [], steps = [], raise_due } = $derived(progress)}
        {const isUnfinished = $derived(progress.supported_schema > progress.schema)}
        {#if refusal}
          <Notice tone="failed" text="{refusal}." />
        {:else if left[0]}
          <NextNode name={left[0]} upgrade={progress} nodes={cluster.value?.nodes ?? []} />
        {:else if isUnfinished}
          <h2>All nodes run {to}</h2>
          <p>
            The cluster still uses the old schema, so you can go back. Once the upgrade is finished, older versions do
            not start.
            {#if raise_due}The cluster finishes it by itself <Ago time={raise_due} />.{/if}
          </p>
        {:else}
          <Notice tone="good" text="All nodes run {to}. Type a newer version to see in which order to upgrade." />
        {/if}
        {#each refusal ? [] : warnings as text (text)}<Notice tone="late" text="{text}." />{/each}
        {#if !left.length && steps.length}
          <h2>Steps that remain</h2>
          {#each steps as { command, reason } (command + reason)}
            <p><Said text="{reason}." /></p>
            <Command text={command} />
          {/each}
        {/if}
        {#if !left.length && isUnfinished && session.offers('admin', 'cluster')}
          <p><button class="primary" onclick={() => propose(finalize())}>Finish the upgrade…</button></p>
        {/if}
      {/snippet}
    </Loaded>
  </section>
  <section class="stack">
    <h2>Nodes</h2>
    <Loaded answer={cluster}>{#snippet children({ nodes })}<Nodes {nodes} />{/snippet}</Loaded>
  </section>
</div>
