<!-- What a machine was made of when it last booted the discovery image, and what has changed. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import Empty from '../../parts/Empty.svelte';
  import Hardware from '../../parts/Hardware.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { capital } from '../../site/words';
  import { readInventory } from './inventory';

  const { name, on, onboot }: { name: string; on: () => string[]; onboot?: (bootenv: string) => void } = $props();
  const found = query(() => name && (() => readInventory(name)), { on: () => on() });
</script>

<Loaded answer={found}>
  {#snippet children({ items })}
    {const hardware = $derived(items[0]?.hardware)}
    {#if hardware}
      <div class="sections narrow">
        <section class="stack">
          <h2>Hardware reported <Ago time={hardware.seen_at} /></h2>
          <Hardware {hardware} />
        </section>
        <section class="stack">
          <h2>Changes</h2>
          {#if hardware.changes.length}
            <Table label="Changes" columns={['Noticed', 'Change', 'Serial or MAC', 'About']}>
              {#each hardware.changes.toReversed() as it, at (at)}
                <tr>
                  <td class="muted"><Ago time={it.at} /></td>
                  <td class="nowrap">{capital(it.part)} {it.change}</td>
                  <td class="mono">{it.id}</td>
                  <td class="long">{it.about}</td>
                </tr>
              {/each}
            </Table>
          {:else}
            <p class="muted">None was noticed.</p>
          {/if}
        </section>
      </div>
    {:else}
      <Empty text="This machine has not reported its hardware. It does so when it boots the discovery image.">
        {#if onboot}<button onclick={() => onboot('discovery')}>Boot the discovery image…</button>{/if}
      </Empty>
    {/if}
  {/snippet}
</Loaded>
