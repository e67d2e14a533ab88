<!-- How a machine is filed, and its latest install. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import { labelWord } from '../../site/filter';
  import { isOpen, type Machine } from '../../site/machine';
  import { to } from '../../site/route.svelte';

  const { machine, profiles }: { machine: Machine; profiles: string[] } = $props();
  const { uuid, install } = $derived(machine);
</script>

<section class="stack">
  <h2>Details</h2>
  <dl>
    {#if install}
      <dt>Last install</dt>
      <dd>
        {install.bootenv}, requested by {install.ordered_by}
        <Ago time={install.ordered_at} />{isOpen(machine) ? '' : `; ${install.phase}`}
      </dd>
      {#if install.erases?.length}<dt>Erases</dt>
        <dd>
          {#each install.erases as disk, at (at)}<p>{disk}</p>{/each}
        </dd>{/if}
    {/if}
    <dt>MACs</dt>
    <dd class="mono">{machine.macs?.join(', ')}</dd>
    <dt>Labels</dt>
    <dd class="row">
      {#each Object.entries(machine.labels ?? {}) as [name, value] (name)}
        <a class="chip" href={to(['machines'], { q: labelWord(name, value) })}>{name}={value}</a>
      {:else}–{/each}
    </dd>
    <dt>Profiles</dt>
    <dd class="row">
      {#each profiles as profile (profile)}<a class="chip" href={to(['objects', 'profiles', profile])}>
          {profile}
        </a>{:else}–{/each}
    </dd>
    <dt>UUID</dt>
    <dd class="mono">{uuid}</dd>
  </dl>
</section>

<style>
  dl {
    align-items: baseline;
  }
</style>
