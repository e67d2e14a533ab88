<!-- Names the BMC of a machine. If that shows a certificate, a person accepts exactly this one. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { Schema } from '../../api/types';
  import { propose } from '../../change/plan.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Notice from '../../parts/Notice.svelte';
  import type { Machine } from '../../site/machine';
  import { forgetController, setController } from './plans';

  interface Props {
    machine: Machine;
    /** The SHA-256 of a certificate that its BMC shows, and that nobody has accepted. */
    unaccepted?: string;
    onclose: () => void;
  }

  const { machine, unaccepted, onclose }: Props = $props();
  const stored = untrack(() => machine.bmc);
  let address = $state(stored?.address ?? '');
  let user = $state(stored?.user ?? '');
  let password = $state('');
  let protocol = $state<'' | 'redfish' | 'ipmi'>(stored?.protocol ?? '');
  let offer = $state.raw({ address: stored?.address, certificate: untrack(() => unaccepted) });
  let problem = $state('');
  const certificate = $derived(offer.address === address && protocol !== 'ipmi' ? offer.certificate : undefined);
  // As browsers and the pages of BMCs show it.
  const fingerprint = $derived(certificate?.toUpperCase().match(/../g)?.join(':'));

  function review() {
    const bmc = { address, user, password, protocol: protocol || undefined, certificate };
    let tried: Schema['TriedBmc'] | undefined;
    const after = () => {
      if (!tried?.problem) return onclose();
      const shown = (tried.cause === 'certificate' && tried.offered_certificate) || undefined;
      offer = { address, certificate: shown };
      problem = shown ? '' : `The BMC is stored, but cannot be used yet: ${tried.problem}`;
    };
    propose({ ...setController(machine.name, bmc, (answer) => (tried = answer)), after });
  }
</script>

<Dialog title="The BMC of {machine.name}" {onclose} onsubmit={review}>
  <label class="field">
    <span>Address</span>
    <input bind:value={address} required spellcheck="false" autocapitalize="off" placeholder="Host, URL or MAC" />
  </label>
  <label class="field">
    <span>User</span>
    <input bind:value={user} required autocomplete="off" spellcheck="false" autocapitalize="off" />
  </label>
  <label class="field">
    <span>Password</span>
    <input type="password" bind:value={password} required autocomplete="new-password" />
  </label>
  <label class="field">
    <span>Protocol</span>
    <select bind:value={protocol}>
      <option value="">Redfish if its certificate is accepted, else IPMI</option>
      <option value="redfish">Redfish</option>
      <option value="ipmi">IPMI</option>
    </select>
  </label>
  {#if problem}<Notice tone="late" text={problem} />{/if}
  {#if fingerprint}
    <Notice tone="late">
      <p>The BMC shows a certificate that nobody has accepted. Its SHA-256 fingerprint is:</p>
      <p class="mono fingerprint">{fingerprint}</p>
      <p>Compare it with the one on the BMC's own page. If you accept it, whoever has its key gets the password.</p>
    </Notice>
  {/if}
  {#snippet buttons()}
    {#if machine.bmc}
      <button type="button" onclick={() => propose({ ...forgetController(machine.name), after: onclose })}>
        Remove…
      </button>
    {/if}
    <button class="primary">{fingerprint ? 'Accept the certificate…' : 'Review…'}</button>
  {/snippet}
</Dialog>

<style>
  select {
    width: 100%;
  }
  .fingerprint {
    margin: 0.5rem 0;
    overflow-wrap: anywhere;
  }
</style>
