<!-- The MACs that have recently asked to boot, and belong to no machine. -->
<script lang="ts">
  import { read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Ago from '../../parts/Ago.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { number } from '../../site/words';
  import AddUnknown from './AddUnknown.svelte';

  const SHOWN = 10;
  const ANSWERS = new Map([
    ['hold', 'Wait'],
    ['local', 'Boot its own disk'],
  ]);

  // No event tells of such a request.
  const readUnknown = async () => (await read('/unknown-machines')).items;
  const list = query(() => readUnknown, {
    on: ['machine', 'discovered'],
    everyMs: 5000,
    restMs: 1000,
    isCostly: true,
  });
  let most = $state(SHOWN);
  let adding = $state.raw<Schema['UnknownMachine']>();
</script>

<section class="stack">
  <h2>Unknown MACs</h2>
  <Loaded answer={list}>
    {#snippet children(items)}
      {#if items.length}
        <p class="muted">These MACs have recently asked to boot, and belong to none of your machines.</p>
        <Table
          label="Unknown MACs"
          columns={['MAC', 'Address', 'Last seen', 'Was told to', '']}
          wide={['Address', 'Was told to']}
        >
          {#each items.slice(0, most) as unknown (unknown.mac)}
            {const { mac, address, last_seen, boots, similar_to } = $derived(unknown)}
            <tr>
              <td>
                <span class="mono">{mac}</span>
                {#if similar_to}
                  <p>
                    <a href={to(['machines', similar_to], { tab: 'edit' })}>
                      Is this {similar_to}, with a typo in its MAC?
                    </a>
                  </p>
                {/if}
              </td>
              <td class="mono wide">{address ?? '–'}</td>
              <td><Ago time={last_seen} /></td>
              <td class="wide">{ANSWERS.get(boots) ?? `Boot ${boots}`}</td>
              <td class="number">
                {#if session.offers('write', 'machines.*')}
                  <button aria-label="Add {mac}" onclick={() => (adding = unknown)}>Add…</button>
                {/if}
              </td>
            </tr>
          {/each}
        </Table>
        {#if items.length > most}<p>
            <button onclick={() => (most = Infinity)}>Show all {number(items.length)}</button>
          </p>{/if}
      {:else}
        <p class="muted">No unknown machine has asked to boot recently.</p>
      {/if}
    {/snippet}
  </Loaded>
</section>

{#if adding}<AddUnknown unknown={adding} onclose={() => (adding = undefined)} />{/if}

<style>
  section {
    margin-bottom: 1rem;
  }
</style>
