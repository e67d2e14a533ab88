<!-- Asks how to switch machines. Nothing is chosen at first, so that Enter switches nothing off. -->
<script lang="ts">
  import AtOnce from '../parts/AtOnce.svelte';
  import Dialog from '../parts/Dialog.svelte';
  import { AT_ONCE } from '../site/power';
  import { SWITCHES, power, type Switch } from './machines';
  import { propose } from './plan.svelte';

  const { names, onclose }: { names: string[]; onclose: () => void } = $props();
  let action = $state<Switch>();
  let atOnce = $state(AT_ONCE.usual);
</script>

<Dialog title="Power" {onclose} onsubmit={() => action && propose({ ...power(names, action, atOnce), after: onclose })}>
  <div class="stack" role="radiogroup" aria-label="What to do">
    {#each Object.entries(SWITCHES) as [value, { verb, about }] (value)}
      <label class="choice">
        <input type="radio" name="action" required {value} bind:group={action} />
        <span><strong>{verb}</strong> <span class="muted">{about}</span></span>
      </label>
    {/each}
  </div>
  {#if names.length > 1}<AtOnce bind:value={atOnce} />{/if}
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>

<style>
  input {
    flex: none;
  }
</style>
