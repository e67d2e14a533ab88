<!-- Says who has changed what in an object since a revision. -->
<script lang="ts">
  import { call, path } from '../api/request';
  import type { Kind, Schema } from '../api/types';
  import Said from '../parts/Said.svelte';
  import { actorName } from '../site/actors';
  import { query } from '../site/query.svelte';
  import { groupBy, some } from '../site/words';
  import { nounOf } from './words';

  const VERSIONS_MAX = 50;
  const { kind, key, since }: { kind: Kind; key: string; since: number } = $props();
  const history = query(
    () => {
      const request = { path: `/history/${kind.plural}` + path`/${key}`, query: { limit: VERSIONS_MAX } };
      return () => call<Schema['History']>(request);
    },
    { on: () => [kind.one] },
  );
  const versions = $derived(history.value?.items.filter((it) => it.revision > since).reverse() ?? []);

  function deedsOf(own: Schema['ObjectVersion'][]): string {
    const fields = new Set(own.flatMap((it) => (it.action === 'updated' ? it.fields : [])));
    const others = own.flatMap(({ action }) => (action === 'deleted' || action === 'created' ? `${action} it` : []));
    const changed = fields.size ? [`changed ${some([...fields].map((it) => `\`${it}\``))}`] : [];
    return [...new Set(others), ...changed].join(' and ') || 'changed it';
  }
</script>

<p>This {nounOf(kind.one)} has changed since you began.</p>
{#each groupBy(versions, ({ actor }) => (actor ? `\`${actorName(actor)}\`` : 'Somebody')) as [who, own] (who)}
  <p><Said text="{who} has {deedsOf(own)}." /></p>
{/each}
