<!-- The first few names of many, and all of them for whoever asks. -->
<script lang="ts">
  import { number, some } from '../site/words';

  const { names, most = 5 }: { names: string[]; most?: number } = $props();
  let showsAll = $state(false);
</script>

<strong>{some(names, showsAll ? Infinity : most)}</strong>{#if names.length > most}<button
    type="button"
    class="quiet"
    onclick={() => (showsAll = !showsAll)}
  >
    {showsAll ? 'Show fewer' : `Show all ${number(names.length)}`}
  </button>{/if}
