<!-- Chooses machines in a dialog. All that are chosen are named, also those that the search hides. -->
<script lang="ts">
  import Names from '../parts/Names.svelte';
  import { filtered } from '../site/filter';
  import { live } from '../site/live.svelte';
  import { session } from '../site/session.svelte';
  import { number } from '../site/words';

  const SHOWN = 30;
  let { names = $bindable() }: { names: string[] } = $props();
  let text = $state('');
  const allowed = $derived(live.machines?.filter((it) => session.may('run', 'machines', it)) ?? []);
  const found = $derived(filtered(allowed, text).map((it) => it.name));
  const toggle = (name: string) =>
    (names = names.includes(name) ? names.filter((it) => it !== name) : [...names, name]);
</script>

<label class="field">
  <span>On these machines</span>
  <input
    type="search"
    placeholder="Name, MAC, address or label=value"
    autocomplete="off"
    autocapitalize="off"
    bind:value={text}
    onkeydown={(event) => event.key === 'Enter' && event.preventDefault()}
  />
</label>
<div class="found">
  {#each found.slice(0, SHOWN) as name (name)}
    <label class="choice">
      <input type="checkbox" checked={names.includes(name)} onchange={() => toggle(name)} />
      {name}
    </label>
  {:else}
    <span class="muted">No machine fits.</span>
  {/each}
  {#if found.length > SHOWN}<span class="muted">and {number(found.length - SHOWN)} more</span>{/if}
</div>
<div class="row">
  {#if found.length > 1}<button type="button" onclick={() => (names = found)}>
      Choose all {number(found.length)} that fit
    </button>{/if}
  {#if names.length}
    <button type="button" onclick={() => (names = [])}>Choose none</button>
    <div>Chosen: <Names {names} /></div>
  {/if}
</div>

<style>
  .found {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(100%, 18rem), 1fr));
    gap: 0.25rem 1rem;
    /* Half a row shows that it scrolls. */
    max-height: 9.5rem;
    overflow-y: auto;
  }
</style>
