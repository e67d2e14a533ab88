<!-- Asks in which pool machines are offered. -->
<script lang="ts">
  import { readAll } from '../api/request';
  import Dialog from '../parts/Dialog.svelte';
  import { query } from '../site/query.svelte';
  import { offer } from './claims';
  import { sparing } from './maintenance';
  import { propose } from './plan.svelte';

  const { names, onclose }: { names: string[]; onclose: () => void } = $props();
  const id = $props.id();
  const pools = query(() => () => readAll<{ name: string }>('/pools'), { on: ['pool'] });
  let pool = $state('');
</script>

<Dialog
  title="Offer"
  {onclose}
  onsubmit={() => propose({ ...sparing(names, (others) => offer(others, pool.trim())), after: onclose })}
>
  <label class="field">
    <span>Pool</span>
    <input bind:value={pool} list={id} required autocomplete="off" spellcheck="false" placeholder="lab" />
  </label>
  <datalist {id}>
    {#each pools.value?.items ?? [] as { name } (name)}<option value={name}></option>{/each}
  </datalist>
  <p class="muted">Only a machine that is offered can be claimed. A new name makes a new pool.</p>
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
