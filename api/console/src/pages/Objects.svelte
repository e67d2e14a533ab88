<!-- The objects of one kind, or else all kinds. -->
<script lang="ts">
  import kinds from 'virtual:kinds';
  import schemas from 'virtual:schemas';
  import type { Kind } from '../api/types';
  import Heading from '../parts/Heading.svelte';
  import Said from '../parts/Said.svelte';
  import { titleOf } from '../site/pages';
  import { to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import ObjectList from './ObjectList.svelte';

  const { kind }: { kind?: Kind } = $props();
  const readable = $derived(
    kinds
      .map((it) => it.plural)
      .filter((it) => session.may('read', it))
      .sort(),
  );
  const purposeOf = (plural: string) => schemas[plural]?.description?.split(/(?<=\.)\s/, 1)[0] ?? '';
</script>

{#if kind}
  <Heading title={titleOf(kind.plural)} />
  <ObjectList {kind} />
{:else}
  <Heading title="All objects" />
  {#if readable.length}
    <dl>
      {#each readable as plural (plural)}
        <dt><a href={to(['objects', plural])}>{titleOf(plural)}</a></dt>
        <dd class="muted"><Said text={purposeOf(plural)} /></dd>
      {/each}
    </dl>
  {:else}
    <p class="muted">Your roles allow you to read no kind of object.</p>
  {/if}
{/if}
