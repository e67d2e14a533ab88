<!-- Asks with which new inputs the machines of a claim are installed again. -->
<script lang="ts">
  import { read } from '../api/request';
  import Dialog from '../parts/Dialog.svelte';
  import SecretInput from '../parts/SecretInput.svelte';
  import { query } from '../site/query.svelte';
  import { session } from '../site/session.svelte';
  import { rebuild } from './claims';
  import { sparing } from './maintenance';
  import { propose } from './plan.svelte';

  interface Props {
    pool: string;
    holder: string;
    names: string[];
    /** How many machines are ticked. */
    chosen: number;
    onclose: () => void;
  }

  const KEPT = 'As in the claim';
  const { pool, holder, names, chosen, onclose }: Props = $props();
  const bootenvs = query(() => session.may('read', 'bootenvs') && (() => read('/bootenvs')), { on: ['bootenv'] });
  const systems = $derived(bootenvs.value?.items.filter((known) => known.installs || known.diskless) ?? []);
  let bootenv = $state('');
  let keys = $state('');
  let userData = $state('');
  let power = $state(false);

  function review() {
    const inputs = {
      bootenv: bootenv || undefined,
      ssh_keys: keys.match(/\S.*/g) ?? [],
      user_data: userData || undefined,
    };
    const planFor = (machines: string[]) => rebuild({ pool, holder, machines, power, ...inputs });
    propose({ ...sparing(names, planFor, chosen), after: onclose });
  }
</script>

<Dialog title="Rebuild for {holder}" {onclose} onsubmit={review}>
  <p class="muted">Each machine keeps its claim, its address and its data disks.</p>
  <label class="field">
    <span>OS</span>
    <select bind:value={bootenv}>
      <option value="">{KEPT}</option>
      {#each systems as { name } (name)}<option>{name}</option>{/each}
    </select>
  </label>
  <label class="field">
    <span>SSH keys, one on each line</span>
    <textarea bind:value={keys} rows="2" spellcheck="false" placeholder={KEPT}></textarea>
  </label>
  <label class="field">
    <span>User data</span>
    <SecretInput bind:value={userData} hasLines aria-label="User data" placeholder={KEPT} />
  </label>
  <label class="choice">
    <input type="checkbox" bind:checked={power} /> Boot them from the network through their BMCs
  </label>
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
