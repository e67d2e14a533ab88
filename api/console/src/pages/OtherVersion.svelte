<!-- Says that only nodes of another version answer, and leads to the console of one of them. -->
<script lang="ts">
  import { link } from '../api/link.svelte';
  import Notice from '../parts/Notice.svelte';
</script>

{#if link.successor}
  {const { name, origin, version } = $derived(link.successor)}
  <Notice tone="failed">
    <div class="row">
      <span>
        <strong>No node with the version of this page is ready.</strong>
        Node {name} runs {version}, which has a console of its own.
        {#if origin !== location.origin}You may have to sign in again.{/if}
      </span>
      <button onclick={() => location.assign(origin + location.pathname + location.search)}>
        Load the page from {name}
      </button>
    </div>
  </Notice>
{/if}
