<!-- The buttons for one machine or many. Those that the role does not allow are left out. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { problemOf } from '../api/request';
  import ActionMenu from '../parts/ActionMenu.svelte';
  import Dialog from '../parts/Dialog.svelte';
  import Notice from '../parts/Notice.svelte';
  import { isOpen, type Machine } from '../site/machine';
  import { isSwitching } from '../site/power';
  import type { Verb } from '../site/permissions';
  import { session } from '../site/session.svelte';
  import { goToInstall } from './choice';
  import ClaimActions from './ClaimActions.svelte';
  import { labelsOf } from './labels';
  import * as plans from './machines';
  import { sparing } from './maintenance';
  import { propose, review } from './plan.svelte';
  import PowerDialog from './PowerDialog.svelte';
  import ProfileDialog from './ProfileDialog.svelte';
  import RunDialog from './RunDialog.svelte';
  import ServiceActions from './ServiceActions.svelte';

  /** With `more` buttons, all but those for installs and power are folded into a menu. */
  const { machines, more }: { machines: Machine[]; more?: Snippet } = $props();
  const names = (verb: Verb, fits: (it: Machine) => unknown, kind = 'machines') =>
    machines.filter((it) => session.offers(verb, kind, it) && fits(it)).map((it) => it.name);
  const mayWrite = (field: string) =>
    machines.some((it) => !it.locked && session.offers('write', `machines.${field}`, it));
  const isFree = (it: Machine) => !it.locked && !isOpen(it) && !it.run;
  const [idle, installing, unlocked, locked, switchable, switching, runnable] = $derived([
    names('install', isFree),
    names('install', isOpen),
    names('write', (it) => !it.locked, 'machines.locked'),
    names('write', (it) => it.locked, 'machines.locked'),
    names('power', (it) => it.bmc && !it.locked && !isSwitching(it)),
    names('power', isSwitching),
    names('run', isFree),
  ]);
  // All that are chosen go into a plan, so that its review says which ones are refused, and why.
  const all = $derived(machines.map((it) => it.name));
  let asked = $state<'Label' | 'Lock' | 'Power' | 'Profile' | 'Run'>();
  let text = $state('');
  let mistake = $state('');

  function label() {
    try {
      propose({ ...plans.label(all, labelsOf(text)), after: () => (asked = undefined) });
      mistake = '';
    } catch (error) {
      mistake = problemOf(error).detail;
    }
  }

  const lock = () => propose({ ...plans.lock(unlocked, text), after: () => (asked = undefined) });
  const ask = (what: typeof asked) => ([asked, text, mistake] = [what, '', '']);
  const install = () => goToInstall(all, review.choice?.().outside);
</script>

{#if idle.length}<button onclick={install}>Install…</button>{/if}
{#if installing.length}<button onclick={() => propose(plans.cancel(installing))}>Cancel install…</button>{/if}
{#if switchable.length}<button onclick={() => ask('Power')}>Power…</button>{/if}
{#if switching.length}<button onclick={() => propose(plans.cancelPower(switching))}>Cancel power action…</button>{/if}
{#if more}<ActionMenu>{@render others()}{@render more()}</ActionMenu>{:else}{@render others()}{/if}

{#snippet others()}
  {#if runnable.length}<button onclick={() => ask('Run')}>Run…</button>{/if}
  {#if mayWrite('labels')}<button onclick={() => ask('Label')}>Label…</button>{/if}
  {#if mayWrite('profiles') && session.may('read', 'profiles')}<button onclick={() => ask('Profile')}>
      Profile…
    </button>{/if}
  {#if unlocked.length}<button onclick={() => ask('Lock')}>Lock…</button>{/if}
  {#if locked.length}<button onclick={() => propose(sparing(locked, plans.unlock, all.length))}>Unlock…</button>{/if}
  <ServiceActions {machines} />
  <ClaimActions {machines} />
{/snippet}

{#if asked === 'Power'}
  <PowerDialog names={all} onclose={() => (asked = undefined)} />
{:else if asked === 'Profile'}
  <ProfileDialog names={all} onclose={() => (asked = undefined)} />
{:else if asked === 'Run'}
  <RunDialog names={all} onclose={() => (asked = undefined)} />
{:else if asked}
  <Dialog title={asked} onclose={() => (asked = undefined)} onsubmit={asked === 'Lock' ? lock : label}>
    {#if asked === 'Lock'}
      <label class="field"><span>Reason</span><input bind:value={text} placeholder="Runs the database" /></label>
      <p class="muted">Nobody can change, install or delete a locked machine.</p>
    {:else}
      <label class="field">
        <span>Labels</span><textarea bind:value={text} rows="3" required spellcheck="false" placeholder="rack=r12"
        ></textarea>
      </label>
      <p class="muted">One on each line: <code>name=value</code> sets a label, and <code>name-</code> removes it.</p>
      {#if mistake}<Notice tone="failed" text={mistake} />{/if}
    {/if}
    {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
  </Dialog>
{/if}
