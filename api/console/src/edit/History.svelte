<!-- The versions of an object. Each earlier one can be written again. -->
<script lang="ts">
  import { path, readAll } from '../api/request';
  import type { Kind, Schema } from '../api/types';
  import { linesOf } from '../change/lines';
  import Lines from '../change/Lines.svelte';
  import { propose } from '../change/plan.svelte';
  import Ago from '../parts/Ago.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import { actorName } from '../site/actors';
  import { query } from '../site/query.svelte';
  import { capital } from '../site/words';
  import { revert } from './objects';

  const PAGE = 20;
  const { kind, key, canWrite }: { kind: Kind; key: string; canWrite: boolean } = $props();
  let most = $state(PAGE);
  const history = query(
    () => {
      const [list, wanted] = [`/history/${kind.plural}` + path`/${key}`, most];
      return () => readAll<Schema['ObjectVersion']>(list, { limit: PAGE }, wanted);
    },
    { on: () => [kind.one], keeps: true, restMs: 1000 },
  );
</script>

<Loaded answer={history}>
  {#snippet children({ items, isWhole })}
    <ol class="list narrow">
      {#each items as version, at (`${version.revision}${version.action}`)}
        {const isDeleted = $derived(version.action === 'deleted')}
        <li class="stack">
          <div class="row">
            <p class="grow">
              <strong>{capital(version.action)}</strong>
              {#if version.actor}by {actorName(version.actor)}{/if}
              <span class="muted"><Ago time={version.at} /> · revision {version.revision}</span>
            </p>
            {#if at === 0}
              <span class="muted">Present version</span>
            {:else if canWrite && !isDeleted}
              <button
                aria-label="Revert to revision {version.revision}"
                onclick={() => propose(revert(kind, key, version.revision))}
              >
                Revert…
              </button>
            {/if}
          </div>
          <Lines lines={isDeleted ? linesOf(version.object, null, 1) : linesOf(version.before, version.object, 1)} />
        </li>
      {:else}
        <li class="muted">The audit log has no version of it.</li>
      {/each}
    </ol>
    {#if !isWhole}<p><button onclick={() => (most += PAGE)}>Older versions</button></p>{/if}
  {/snippet}
</Loaded>
