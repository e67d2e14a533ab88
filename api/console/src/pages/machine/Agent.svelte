<!-- The agent of a machine, and how to install one. -->
<script lang="ts">
  import { read } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { dismiss, enroll } from '../../change/jobs';
  import { propose } from '../../change/plan.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Command from '../../parts/Command.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import { query } from '../../site/query.svelte';
  import type { Thing } from '../../site/permissions';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';

  const { machine, on }: { machine: Thing; on: () => string[] } = $props();
  const name = $derived(machine.name);
  // An agent that enrolls makes no event.
  const agent = query(() => () => read('/machines/{key}/agent', { $: name }), { on: () => on(), everyMs: 2000 });
  let invitation = $state.raw<Schema['Invitation'] & { enrolled?: string | null }>();
</script>

<section class="stack narrow">
  <h2>Agent</h2>
  <Loaded answer={agent}>
    {#snippet children({ enrolled_at, enrolled_in_memory_at, job })}
      <dl>
        <dt>In its OS</dt>
        <dd>
          {#if enrolled_at}Enrolled <Ago time={enrolled_at} />{:else}None{/if}
        </dd>
        {#if enrolled_in_memory_at}<dt>In memory</dt>
          <dd>Enrolled <Ago time={enrolled_in_memory_at} /></dd>{/if}
        {#if job}<dt>Works on</dt>
          <dd><a href={to(['jobs', String(job)], { machine: name })}>Job {job}</a></dd>{/if}
      </dl>
      {#if invitation && invitation.enrolled === enrolled_at}
        <p>
          Run this on {name}, as root. It is shown only now, works once, and expires <Ago
            time={invitation.expires_at}
          />.
        </p>
        <Command text={invitation.command} label="Enroll command" />
      {/if}
      {#if session.offers('run', 'machines', machine)}
        <div class="row">
          <button onclick={() => propose(enroll(name, (it) => (invitation = { ...it, enrolled: enrolled_at })))}>
            Enroll…
          </button>
          {#if enrolled_at || enrolled_in_memory_at}
            <button onclick={() => propose({ ...dismiss(name), after: () => (invitation = undefined) })}>
              Dismiss…
            </button>
          {/if}
        </div>
      {/if}
    {/snippet}
  </Loaded>
  <Lacking verb="run" kind="machines" thing={machine} />
</section>
