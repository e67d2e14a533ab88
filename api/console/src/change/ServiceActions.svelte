<!-- The buttons that take machines out of service, and put them back. Each is for those of the machines that it fits. -->
<script lang="ts">
  import Dialog from '../parts/Dialog.svelte';
  import type { Machine } from '../site/machine';
  import { session } from '../site/session.svelte';
  import { endMaintenance, retire, startMaintenance, undoRetirement } from './machines';
  import { propose } from './plan.svelte';

  const ACTIONS = [
    {
      field: 'maintenance',
      title: 'Start maintenance',
      about: 'A machine in maintenance gets no new claim, raises no hardware alert, and is left out of bulk actions.',
      start: startMaintenance,
      endTitle: 'End maintenance',
      end: endMaintenance,
    },
    {
      field: 'retired',
      title: 'Retire',
      about: 'A retired machine finishes its claim, gets no new one, and is then left out of bulk actions.',
      start: retire,
      endTitle: 'Undo retirement',
      end: undoRetirement,
    },
  ] as const;

  const { machines }: { machines: Machine[] } = $props();
  // A node that gives no status has neither action.
  const allowed = (field: string) =>
    machines.filter((it) => it.status && session.offers('write', `machines.${field}`, it));
  const namesOf = (field: string, fits: (it: Machine) => unknown) =>
    allowed(field)
      .filter(fits)
      .map((it) => it.name);
  let asked = $state.raw<(typeof ACTIONS)[number] & { names: string[] }>();
  let reason = $state('');
  const onclose = () => ([asked, reason] = [undefined, '']);
  const review = () => asked && propose({ ...asked.start(asked.names, reason.trim()), after: onclose });
</script>

{#each ACTIONS as action (action.field)}
  {const unmarked = $derived(namesOf(action.field, (machine) => !machine[action.field]))}
  {const marked = $derived(namesOf(action.field, (machine) => machine[action.field]))}
  {#if unmarked.length}<button onclick={() => (asked = { ...action, names: unmarked })}>{action.title}…</button>{/if}
  {#if marked.length}<button onclick={() => propose(action.end(marked))}>{action.endTitle}…</button>{/if}
{/each}

{#if asked}
  <Dialog title={asked.title} {onclose} onsubmit={review}>
    <label class="field"><span>Reason</span><input bind:value={reason} placeholder="DIMM A3 has failed" /></label>
    <p class="muted">{asked.about} Its holder can read the reason.</p>
    {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
  </Dialog>
{/if}
