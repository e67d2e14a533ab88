<script lang="ts">
  import { propose } from '../../change/plan.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import { rename } from './plans';

  const { name, onclose }: { name: string; onclose: () => void } = $props();
  let typed = $derived(name);
  const review = () => propose({ ...rename(name, typed.trim()), after: onclose });
</script>

<Dialog title="Rename {name}" {onclose} onsubmit={review}>
  <label class="field">
    <span>New name</span>
    <input bind:value={typed} required autocomplete="off" autocapitalize="off" spellcheck="false" />
  </label>
  <p class="muted">
    The machine keeps its UUID, secrets, claim, agent, reservations and history. An installed OS keeps its host name. If
    a site file has this machine, change the name there too.
  </p>
  {#snippet buttons()}<button class="primary" disabled={['', name].includes(typed.trim())}>Review…</button>{/snippet}
</Dialog>
