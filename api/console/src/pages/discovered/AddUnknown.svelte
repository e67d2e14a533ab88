<!-- Asks for the name of an unknown machine, and leads on to its install. -->
<script lang="ts">
  import kinds from 'virtual:kinds';
  import type { Schema } from '../../api/types';
  import { goToInstall } from '../../change/choice';
  import { propose } from '../../change/plan.svelte';
  import { save } from '../../edit/objects';
  import Dialog from '../../parts/Dialog.svelte';
  import { session } from '../../site/session.svelte';

  const { unknown, onclose }: { unknown: Schema['UnknownMachine']; onclose: () => void } = $props();
  const kind = kinds.find(({ plural }) => plural === 'machines');
  const mayInstall = $derived(session.may('install', 'machines'));
  let typed = $state('');
  let installs = $derived(mayInstall);

  function review() {
    const name = typed.trim();
    // One that waits in its boot loader must not leave for its disk before its install is requested.
    const machine = { name, macs: [unknown.mac], ...(unknown.boots !== 'local' && { bootenv: 'hold' }) };
    if (kind) propose({ ...save(kind, machine), after: installs ? () => goToInstall([name]) : onclose });
  }
</script>

<Dialog title="Add {unknown.mac}" {onclose} onsubmit={review}>
  <label class="field"><span>Name</span><input bind:value={typed} required spellcheck="false" /></label>
  {#if mayInstall}
    <label class="choice"><input type="checkbox" bind:checked={installs} /> Then choose an OS to install</label>
  {/if}
  <p class="muted">
    {unknown.boots === 'local' ? 'It boots its own disk' : 'It waits in its boot loader'} until you install it.
  </p>
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
