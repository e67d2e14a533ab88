<!-- Asks which user gets the claims of a holder. -->
<script lang="ts">
  import Dialog from '../parts/Dialog.svelte';
  import { transfer } from './claims';
  import { propose } from './plan.svelte';

  const { holder, onclose }: { holder: string; onclose: () => void } = $props();
  let user = $state('');
  let keys = $state('');
  const review = () => propose({ ...transfer(holder, user.trim(), keys.match(/\S.*/g) ?? []), after: onclose });
</script>

<Dialog title="Transfer {holder}" {onclose} onsubmit={review}>
  <label class="field"><span>New user</span><input bind:value={user} required spellcheck="false" /></label>
  <label class="field">
    <span>SSH keys for later installs, one on each line</span>
    <textarea bind:value={keys} rows="2" spellcheck="false" placeholder="Keep those of the claim"></textarea>
  </label>
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
