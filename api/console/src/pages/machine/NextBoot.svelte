<!-- What a machine gets at its next network boot, and why. -->
<script lang="ts">
  import type { Answers } from '../../api/types';
  import Loaded from '../../parts/Loaded.svelte';
  import Said from '../../parts/Said.svelte';
  import type { Answer } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';

  const TARGETS = {
    local: 'Its own disk',
    hold: 'Nothing: it waits',
    install: 'The installer',
    bootenv: 'The bootenv',
  };

  const { plan, onchange }: { plan: Answer<Answers['/boot/explain']>; onchange?: () => void } = $props();
</script>

<section class="stack">
  <h2>Next boot</h2>
  <Loaded answer={plan}>
    {#snippet children(next)}
      <dl>
        <dt>Boots</dt>
        <dd>
          {TARGETS[next.target]}
          {#if next.bootenv && next.target !== 'local' && next.target !== 'hold'}<a
              href={to(['objects', 'bootenvs', next.bootenv])}
            >
              {next.bootenv}
            </a>{/if}
          {#if onchange}<button class="quiet" onclick={onchange}>Change…</button>{/if}
        </dd>
        <dt>Because</dt>
        <dd><Said text={[next.rule, next.reason].filter(Boolean).join('; ')} /></dd>
        {#each next.dhcp_notes ?? [] as note (note.text)}
          <dt>DHCP</dt>
          <dd><Said text={note.text} /></dd>
        {/each}
        {#if next.architecture}<dt>Architecture</dt>
          <dd>{next.architecture} <span class="muted">({next.architecture_reason})</span></dd>{/if}
        {#if next.uefi_loader}<dt>UEFI loader</dt>
          <dd>{next.uefi_loader} <span class="muted">({next.uefi_loader_reason})</span></dd>{/if}
        {#if next.virtual_media_url}<dt>Virtual media</dt>
          <dd><Said text={next.virtual_media_problem ?? next.virtual_media_url} /></dd>{/if}
      </dl>
      {#if next.kernel}
        <details>
          <summary>Kernel and arguments</summary>
          <dl>
            <dt>Kernel</dt>
            <dd class="mono">{[next.kernel, ...(next.initrds ?? [])].map((file) => file.path).join(', ')}</dd>
            {#if next.kernel_args}<dt>Arguments</dt>
              <dd class="mono">{next.kernel_args}</dd>{/if}
            {#if next.kernel_args_withheld}<dt>Arguments</dt>
              <dd class="muted"><Said text={next.kernel_args_withheld} /></dd>{/if}
            {#each Object.entries(next.kernel_args_held_by ?? {}) as [loader, why] (loader)}
              <dt>Not by {loader}</dt>
              <dd><Said text={String(why)} /></dd>
            {/each}
          </dl>
        </details>
      {/if}
    {/snippet}
  </Loaded>
</section>

<style>
  dl {
    align-items: baseline;
  }
</style>
