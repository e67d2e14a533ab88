<!-- Asks what a discovered machine becomes. Only a person says that it is a known one, so nothing is chosen at first. -->
<script lang="ts">
  import type { Schema } from '../../api/types';
  import { propose } from '../../change/plan.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import { joined, modelOf } from '../../site/hardware';
  import { accept, acceptAsKnown } from './plans';

  const { found, onclose }: { found: Schema['Discovered']; onclose: () => void } = $props();
  const { mac, resembles, hardware } = $derived(found);
  let name = $derived(found.name);
  let isKnown = $state<boolean>();

  function review() {
    const plan = isKnown && resembles ? acceptAsKnown(mac, resembles) : accept(mac, name.trim());
    propose({ ...plan, after: onclose });
  }
</script>

<Dialog title="Accept {mac}" {onclose} onsubmit={review}>
  <p class="muted">{joined([modelOf(hardware), hardware.serial, found.address6 ?? found.address])}</p>
  {#if resembles}
    <div class="stack" role="radiogroup" aria-label="Which machine it is">
      <label class="choice">
        <input type="radio" name="known" required value={true} bind:group={isKnown} />
        <span>It is <strong>{resembles}</strong>, with a new NIC or board</span>
      </label>
      <label class="choice">
        <input type="radio" name="known" value={false} bind:group={isKnown} /> It is a new machine
      </label>
    </div>
  {/if}
  {#if !resembles || isKnown === false}
    <label class="field"><span>Name</span><input bind:value={name} required spellcheck="false" /></label>
    <p class="muted">It goes on waiting until you install it.</p>
  {/if}
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
