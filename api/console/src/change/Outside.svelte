<!-- Names the ticked machines that the filter of their list does not show. They are easily forgotten. -->
<script lang="ts">
  import Names from '../parts/Names.svelte';
  import Notice from '../parts/Notice.svelte';
  import { count } from '../site/words';

  const { names }: { names: string[] } = $props();
</script>

{#if names.length}
  <Notice tone="late">
    Chosen before, and outside your filter: {count(names.length, 'machine')}, <Names {names} most={20} />
  </Notice>
{/if}
