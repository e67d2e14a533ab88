<!-- Shows a stored object. If it goes away while something is typed and not saved, its last version stays. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Notice from '../parts/Notice.svelte';
  import type { Answer } from '../site/query.svelte';
  import { route } from '../site/route.svelte';

  const { one, answer, children }: { one: string; answer: Answer<T>; children: Snippet<[T]> } = $props();
  let last = $state.raw<T>();
  const isKept = $derived(answer.value === undefined && last !== undefined && route.isUnsaved);

  $effect(() => {
    if (answer.value !== undefined) last = answer.value;
  });
</script>

{#if isKept}
  <div {@attach (it) => it.scrollIntoView({ block: 'nearest' })}>
    <Notice tone="failed">
      This {one} was deleted, or you may no longer see it. What you have typed stays here, and can be saved once it is back.
    </Notice>
  </div>
{/if}
<Loaded answer={isKept ? { value: last, problem: undefined, readAt: answer.readAt } : answer} {children} />
