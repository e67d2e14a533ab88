<!-- Where the storage layout of a machine is set, and the ways to change it. The review says if it does not fit. -->
<script lang="ts">
  import { read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { setParams } from '../../change/machines';
  import { propose, type Plan } from '../../change/plan.svelte';
  import Said from '../../parts/Said.svelte';
  import { query } from '../../site/query.svelte';
  import LayoutDialog from './LayoutDialog.svelte';

  interface Props {
    name: string;
    /** The param that has the layout. */
    param: string;
    disks: Schema['StorageDevice'][];
    on: () => string[];
    canWrite: boolean;
  }

  const { name, param, disks, on, canWrite }: Props = $props();
  const machine = $derived(name);
  const params = query(() => machine && (() => read('/machines/{key}/params', { $: machine })), { on: () => on() });
  const given = $derived(params.value?.items.find((it) => it.name === param));
  const layout = $derived(Array.isArray(given?.value) && given.value.length ? given.value : undefined);
  const isOwn = $derived(given?.from === `machine ${name}`);
  // The params of a claim win over those of its machines.
  const isOfClaim = $derived(given?.from.startsWith('claim '));
  let isEditing = $state(false);

  const planOf = (value: unknown, title: string, did: string): Plan => ({
    ...setParams([name], { [param]: value }, []),
    title: `${title} the layout of ${name}`,
    did: () => `${did} the layout of ${name}`,
    after: () => (isEditing = false),
  });

  // An empty list turns off the layout of a profile.
  function remove() {
    const doubts = isOwn ? ['If a profile of the machine has a layout, that one applies from now on.'] : [];
    propose({ ...planOf(isOwn ? undefined : [], 'Remove', 'Removed'), verb: 'Remove', doubts });
  }
  const inherit = () => propose(planOf(undefined, 'Reset', 'Reset'));
</script>

{#if params.value}
  <div class="row">
    {#if given && (layout || isOwn)}
      <Said text="The layout is {layout ? 'set' : 'turned off'} by {given.from}." />
    {/if}
    {#if canWrite && !isOfClaim}
      <button onclick={() => (isEditing = true)}>{layout ? 'Change the' : 'Set a'} layout…</button>
      {#if layout}
        <button onclick={remove}>Remove the layout{isOwn ? '' : ' for this machine'}…</button>
      {:else if isOwn}
        <button onclick={inherit}>Follow its profiles again…</button>
      {/if}
    {/if}
  </div>
{/if}

{#if isEditing}
  <LayoutDialog
    {name}
    {layout}
    {disks}
    onreview={(typed) => propose(planOf(typed, 'Set', 'Saved'))}
    onclose={() => (isEditing = false)}
  />
{/if}
