<script lang="ts">
  import { AT_ONCE } from '../site/power';

  let { value = $bindable() }: { value: number } = $props();
</script>

<label class="choice">
  At most <input type="number" min="1" max={AT_ONCE.most} required bind:value /> machines at a time
</label>

<style>
  input {
    width: 5rem;
  }
</style>
