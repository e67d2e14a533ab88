<!-- What the BMC of a machine said last, and its latest order. -->
<script lang="ts">
  import { problemOf, read } from '../../api/request';
  import Ago from '../../parts/Ago.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Said from '../../parts/Said.svelte';
  import Status from '../../parts/Status.svelte';
  import type { Machine } from '../../site/machine';
  import { PHASES } from '../../site/power';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';
  import { capital } from '../../site/words';
  import Bios from './Bios.svelte';
  import BmcPassword from './BmcPassword.svelte';
  import ControllerDialog from './ControllerDialog.svelte';
  import Raid from './Raid.svelte';

  const { machine, on }: { machine: Machine; on: () => string[] } = $props();
  const uuid = $derived(machine.uuid);
  const hasController = $derived(Boolean(machine.bmc));
  const driver = $derived(machine.bmc?.driver);
  const source = $derived(driver ? 'driver' : 'BMC');
  // Whether it has booted since its order changes with a step, and not with an event of its power.
  const stored = query(() => hasController && uuid && (() => read('/machines/{key}/power', { $: uuid })), {
    on: () => on(),
  });
  // An answer that is no news makes no event. It holds until the next one.
  let power = $derived(stored.value ?? machine.power);
  let isAsking = $state(false);
  let failure = $state('');
  let isNaming = $state(false);
  const mayName = $derived(
    !machine.locked && session.offers('power', 'machines', machine) && session.offers('write', 'machines.bmc', machine),
  );
  const unaccepted = $derived(
    power?.cause === 'certificate' ? /SHA-256 ([0-9a-f]{64})/.exec(power.problem ?? '')?.[1] : undefined,
  );

  async function ask() {
    [isAsking, failure] = [true, ''];
    try {
      power = await read('/machines/{key}/power', { $: uuid, fresh: true });
    } catch (error) {
      failure = problemOf(error).detail;
    }
    isAsking = false;
  }
</script>

<section class="stack" aria-labelledby="power">
  <h2 id="power">Power</h2>
  {#if !hasController}
    <p class="row">
      <span class="muted">No BMC configured.</span>
      {#if mayName}<button onclick={() => (isNaming = true)}>Add BMC…</button>{/if}
    </p>
  {:else}
    {#if unaccepted && !failure}
      <Notice tone="late">
        The BMC shows a certificate that nobody has accepted, so it was not sent the password.
        {#if mayName}<button onclick={() => (isNaming = true)}>See the certificate…</button>{/if}
      </Notice>
    {:else if failure || power?.problem}
      <Notice tone="late" text={failure || power?.problem || ''} />
    {/if}
    <dl>
      <dt>State</dt>
      <dd class="row">
        <span>
          {capital(power?.state ?? 'unknown')}
          {#if power?.seen_at}<span class="muted">as its {source} said <Ago time={power.seen_at} /></span>{/if}
        </span>
        {#if session.offers('power', 'machines', machine)}
          <button class="quiet" disabled={isAsking} onclick={ask}>{isAsking ? 'Refreshing…' : 'Refresh'}</button>
        {/if}
      </dd>
      {#if power?.order}
        {const { action, change, phase, ordered_by, ordered_at, why, booted } = $derived(power.order)}
        <dt>Action</dt>
        <dd>
          <Status tone={PHASES[phase].tone}>{PHASES[phase].word}</Status>
          · {change ? `${action} (${change})` : action}, requested by {ordered_by}
          <Ago time={ordered_at} />
          {#if why}<p class="muted"><Said text="{why}." /></p>{/if}
          {#if booted === false}<p class="muted">It has not yet asked a node what to boot.</p>{/if}
        </dd>
      {/if}
      <dt>{capital(source)}</dt>
      <dd>
        <span class="mono">{machine.bmc?.address}</span>
        <span class="muted">{driver ? `at ${driver}` : `as ${machine.bmc?.user}`}</span>
        {#if mayName && !driver}<button class="quiet" onclick={() => (isNaming = true)}>Edit BMC…</button>{/if}
      </dd>
      {#if !driver}{#key uuid}<BmcPassword {machine} />{/key}{/if}
      {#if power?.serial}<dt>Serial</dt>
        <dd class="mono">{power.serial}</dd>{/if}
    </dl>
    <Lacking verb="power" kind="machines" thing={machine} />
  {/if}
</section>

{#if hasController && !driver && session.offers('firmware', 'machines', machine)}
  {#key uuid}<Bios {machine} />{/key}
{/if}

{#if hasController && !driver && session.offers('raid', 'machines', machine)}
  {#key uuid}<Raid {machine} />{/key}
{/if}

{#if isNaming}<ControllerDialog {machine} {unaccepted} onclose={() => (isNaming = false)} />{/if}

<style>
  dl {
    align-items: baseline;
  }
</style>
