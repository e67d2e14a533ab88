<!-- The buttons for an object that does not exist, if it once did. -->
<script lang="ts">
  import { call, path } from '../api/request';
  import type { Kind, Schema } from '../api/types';
  import { propose } from '../change/plan.svelte';
  import { query } from '../site/query.svelte';
  import { session } from '../site/session.svelte';
  import { undelete } from './objects';

  const { kind, key }: { kind: Kind; key: string } = $props();
  // Nodes list the permissions only for objects that exist, so the review says whether it is allowed for this one.
  const past = query(
    () =>
      session.may('write', kind.plural) &&
      (() => call<Schema['History']>({ path: `/history/${kind.plural}` + path`/${key}`, query: { limit: 1 } })),
  );
</script>

{#if session.isWritable && past.value?.items.length}
  <button onclick={() => propose(undelete(kind, key))}>Bring back…</button>
  {#if kind.plural === 'machines' && session.may('secrets', 'machines')}
    <button onclick={() => propose(undelete(kind, key, true))}>Bring back with secrets…</button>
  {/if}
{/if}
