<script lang="ts">
  import kinds from 'virtual:kinds';
  import type { Kind } from '../api/types';
  import Heading from '../parts/Heading.svelte';
  import { to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { capital } from '../site/words';
  import ObjectList from './ObjectList.svelte';

  const { kind: asked }: { kind?: Kind } = $props();
  const readable = kinds.filter((it) => session.may('read', it.plural));
  const kind = $derived(asked ?? readable.find((it) => it.plural === 'subnets') ?? readable[0]);
</script>

<Heading title="Objects" />
<nav class="row" aria-label="Kinds">
  {#each readable as it (it.plural)}<a class="chip" aria-current={it === kind} href={to(['objects', it.plural])}
      >{capital(it.plural)}</a
    >{/each}
</nav>
{#if kind}<ObjectList {kind} />{:else}<p class="muted">Your roles allow you to read no kind of object.</p>{/if}
