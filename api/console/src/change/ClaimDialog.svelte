<!-- Asks who claims machines of a pool, which ones if none are given, and what they get. -->
<script lang="ts">
  import { read } from '../api/request';
  import Dialog from '../parts/Dialog.svelte';
  import SecretInput from '../parts/SecretInput.svelte';
  import { query } from '../site/query.svelte';
  import { session } from '../site/session.svelte';
  import { named } from '../site/words';
  import { claim, HOUR_SECS } from './claims';
  import { propose } from './plan.svelte';

  const { pool, names, onclose }: { pool: string; names?: string[]; onclose: () => void } = $props();
  const bootenvs = query(() => session.may('read', 'bootenvs') && (() => read('/bootenvs')), { on: ['bootenv'] });
  const systems = $derived(bootenvs.value?.items.filter((it) => it.installs || it.diskless) ?? []);
  let holder = $state('');
  let count = $state(1);
  let where = $state('');
  let spread = $state('');
  let bootenv = $state('');
  let keys = $state('');
  let userData = $state('');
  let hours = $state<number | null>(null);
  let power = $state(false);

  function review() {
    const which = names
      ? { count: names.length, where: named(names) }
      : { count, where: where.trim() || undefined, spread: spread.trim() || undefined };
    const system = bootenv ? { bootenv, ssh_keys: keys.match(/\S.*/g) ?? [], user_data: userData || undefined } : {};
    const expiry = hours ? { ttl_secs: hours * HOUR_SECS } : {};
    propose({ ...claim({ pool, holder: holder.trim(), power, ...which, ...system, ...expiry }), after: onclose });
  }
</script>

<Dialog title="Claim from pool {pool}" {onclose} onsubmit={review}>
  <label class="field">
    <span>Holder</span>
    <input bind:value={holder} required spellcheck="false" placeholder="build-42" />
  </label>
  <p class="muted">The name of the claim. The same claim again gives the same machines.</p>
  {#if !names}
    <label class="field"><span>How many</span><input type="number" min="1" required bind:value={count} /></label>
    <label class="field">
      <span>Only where</span>
      <input bind:value={where} spellcheck="false" placeholder="hardware.memory_gb >= 64" />
    </label>
    <label class="field">
      <span>Spread over the label</span>
      <input bind:value={spread} spellcheck="false" placeholder="rack" />
    </label>
  {/if}
  {#if systems.length}
    <label class="field">
      <span>OS</span>
      <select bind:value={bootenv}>
        <option value="">Install nothing</option>
        {#each systems as { name } (name)}<option>{name}</option>{/each}
      </select>
    </label>
  {/if}
  {#if bootenv}
    <label class="field">
      <span>SSH keys, one on each line</span>
      <textarea bind:value={keys} rows="2" spellcheck="false"></textarea>
    </label>
    <label class="field">
      <span>User data</span>
      <SecretInput bind:value={userData} hasLines aria-label="User data" placeholder="#cloud-config" />
    </label>
  {/if}
  <label class="field">
    <span>Hours until it expires</span>
    <input type="number" min="1" bind:value={hours} placeholder="As the pool says" />
  </label>
  <label class="choice"><input type="checkbox" bind:checked={power} /> Power them on through their BMCs</label>
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
