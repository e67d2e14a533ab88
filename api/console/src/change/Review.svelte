<script lang="ts">
  import { tick, untrack } from 'svelte';
  import { link } from '../api/link.svelte';
  import { problemOf, type Refusal } from '../api/request';
  import { SECRET } from '../edit/secrets';
  import Command from '../parts/Command.svelte';
  import Dialog from '../parts/Dialog.svelte';
  import Names from '../parts/Names.svelte';
  import Notice from '../parts/Notice.svelte';
  import Said from '../parts/Said.svelte';
  import { live } from '../site/live.svelte';
  import { count } from '../site/words';
  import Causes from './Causes.svelte';
  import Changes from './Changes.svelte';
  import Effects from './Effects.svelte';
  import { Outdated, carryOut, rehearse, type Shown } from './hold';
  import JobPreview from './JobPreview.svelte';
  import Outside from './Outside.svelte';
  import { review, summary, type Outcome, type Plan } from './plan.svelte';

  const CAUSES_SHOWN = 3;

  const { plan }: { plan: Plan } = $props();
  let force = $state(false);
  let overridden = $state.raw<string[]>([]);
  let shown = $state.raw<Shown>();
  let written = $state.raw<Outcome>();
  const outcome = $derived(written ?? shown?.outcome);
  let problem = $state.raw<Refusal['problem']>();
  let phase = $state<'trying' | 'shown' | 'writing' | 'ended'>('trying');
  /** Set by each write that has found another plan. */
  let outdated = $state.raw<Outdated>();
  const isUnrenderable = $derived([problem, ...(outcome?.refused ?? [])].some((it) => it?.code === 'unrenderable'));
  const protectedNames = $derived([
    ...(problem?.code === 'protected' ? (problem.machines ?? []) : []),
    ...(outcome?.refused ?? []).filter((it) => it.code === 'protected').map((it) => it.key),
  ]);
  const flags = $derived(
    (force ? ' --force' : '') + (overridden.length ? ` --override-in-use ${overridden.join()}` : ''),
  );
  const many = $derived(outcome?.done.length ?? 0);
  const label = $derived(
    many > 1 ? `${plan.verbForSeveral ?? plan.verb} ${count(many, plan.unit ?? 'machine')}` : plan.verb,
  );
  const commandLine = $derived(outcome?.command ?? plan.command);
  const losingOs = $derived(outcome?.effects?.filter(({ effect }) => effect === 'loses_os').length);
  const losingData = $derived(outcome?.effects?.filter(({ effect }) => effect === 'loses_data').length);
  const hasPlan = $derived(outcome?.effects?.some((planned) => planned.effect !== 'skipped'));
  const danger = $derived(outcome?.danger ?? plan.danger);
  const isDangerous = $derived(Boolean(danger || outcome?.hurts?.length || overridden.length));
  const canWrite = $derived(phase === 'shown' && many > 0 && link.health === 'ready');
  const outside = $derived.by(() => {
    const changed = new Set(outcome?.done);
    return plan.choice?.outside.filter((it) => changed.has(it)) ?? [];
  });

  async function close() {
    review.plan = undefined;
    await tick();
    // The button that began it has gone with the ticks.
    if (document.activeElement === document.body) document.getElementById('main')?.focus({ preventScroll: true });
  }

  $effect(() => {
    let isOver = false;
    void outdated;
    [phase, shown, problem] = ['trying', undefined, undefined];
    const options = { force, overridden };
    // A request reads which node the page uses. Another node is no reason to begin again.
    untrack(() => rehearse(plan, options)).then(
      (tried) => isOver || ([phase, shown] = ['shown', tried]),
      (error: unknown) => isOver || ([phase, problem] = ['shown', problemOf(error)]),
    );
    return () => (isOver = true);
  });

  async function write() {
    if (phase !== 'shown' || !shown || !many) return;
    const { after, choice } = plan;
    [phase, problem] = ['writing', undefined];
    try {
      const result = await carryOut(plan, shown);
      if (result.refused.length) [phase, written] = ['ended', result];
      else {
        review.done = { text: summary(plan, shown.outcome, result), tone: result.failed?.length ? 'failed' : 'good' };
        void close();
        after?.();
      }
      if (result.done.length || !result.refused.length) choice?.clear();
    } catch (error) {
      if (error instanceof Outdated) outdated = error;
      else [phase, problem] = ['shown', problemOf(error)];
    }
    live.wrote();
  }
</script>

<Dialog title={plan.title} onclose={close} onsubmit={write} isBusy={phase === 'writing'}>
  {#if outdated && phase !== 'ended'}
    <Notice tone="failed">
      <p><strong>{outdated.message}</strong></p>
      {#each outdated.causes.slice(0, CAUSES_SHOWN) as text (text)}<p><Said text="{text}." /></p>{/each}
      {#if outdated.causes.length > CAUSES_SHOWN}
        <p>{count(outdated.causes.length - CAUSES_SHOWN, 'more object has', 'more objects have')} changed.</p>
      {/if}
      {#if many}<p>Below is what would happen now. Check it, and confirm again.</p>{/if}
    </Notice>
  {/if}
  {#if phase === 'trying'}<p class="muted" aria-busy="true">Finding out what would change…</p>{/if}
  {#if problem}<Notice tone="failed" text={problem.detail} />{/if}
  {#if outcome}
    {#if phase === 'ended'}<Notice tone="late" text="{summary(plan, shown?.outcome ?? outcome, outcome)}." />{/if}
    {#if phase !== 'ended'}<Outside names={outside} />{/if}
    {#if losingOs && phase !== 'ended'}
      <Notice tone="failed">
        <strong>{count(losingOs, 'machine already has', 'machines already have')} an OS and will be erased.</strong>
      </Notice>
    {/if}
    {#if losingData && phase !== 'ended'}
      <Notice tone="failed">
        <strong>{count(losingData, 'machine has', 'machines have')} data that will be erased.</strong>
      </Notice>
    {/if}
    <Effects effects={outcome.effects} />
    {#if hasPlan && outcome.changes.length}
      <details>
        <summary>Show the diff</summary>
        <div class="stack"><Changes changes={outcome.changes} /></div>
      </details>
    {:else}
      <Changes changes={outcome.changes} />
    {/if}
    {#each outcome.notes ?? [] as text (text)}<p><Said {text} /></p>{/each}
    {#if outcome.job}<JobPreview job={outcome.job} />{/if}
    {#if outcome.unchanged.length}<p class="muted">Nothing changes for <Names names={outcome.unchanged} /></p>{/if}
    <Causes {outcome} />
    {#each (phase !== 'ended' && plan.doubts) || [] as text (text)}<Notice tone="late" {text} />{/each}
    {#if danger && many && phase !== 'ended'}<Notice tone="late" text={danger} />{/if}
  {/if}
  {#if plan.takesForce && (isUnrenderable || force) && phase !== 'ended'}
    <label class="choice">
      <input type="checkbox" bind:checked={force} disabled={phase === 'writing'} /> Do it although machines could not boot
    </label>
  {/if}
  {#if (protectedNames.length || overridden.length) && phase !== 'ended'}
    <label class="choice">
      <input
        type="checkbox"
        checked={overridden.length > 0}
        onchange={(event) => (overridden = event.currentTarget.checked ? protectedNames : [])}
        disabled={phase === 'writing'}
      /> Override the protection of machines in use
    </label>
  {/if}
  <h3>The same on the command line</h3>
  {#if commandLine.includes('PRIVATE KEY')}
    <p class="muted">The command is not shown, because it has a private key.</p>
  {:else if !commandLine}
    <p class="muted">{outcome ? 'There is nothing to do.' : 'It is not known yet.'}</p>
  {:else}
    <Command text={commandLine.replace(/( <<'END_*')?$/m, (end) => flags + end)} />
  {/if}
  {#if commandLine.includes(SECRET)}<p class="muted">Put the secret in place of <code>{SECRET}</code>.</p>{/if}
  {#snippet buttons()}
    {#if phase !== 'ended'}
      <!-- The second half of a double click must not confirm a review that has just opened again. -->
      <button
        class={isDangerous ? 'danger' : 'primary'}
        disabled={!canWrite}
        onclick={(event) => event.detail > 1 && event.preventDefault()}
      >
        {label}{phase === 'writing' ? '…' : ''}
      </button>
    {/if}
  {/snippet}
</Dialog>
