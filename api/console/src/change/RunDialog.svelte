<!-- Asks what to run, and on which machines if none are given. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { readAll } from '../api/request';
  import type { Fields, Schema } from '../api/types';
  import Entry from '../edit/Entry.svelte';
  import { findFaults, type Fault } from '../edit/faults';
  import FieldInput from '../edit/FieldInput.svelte';
  import type { Texts } from '../edit/form';
  import Mistakes from '../edit/Mistakes.svelte';
  import { DRY } from '../edit/objects';
  import { addedParams, schemaOfParams, withUnreadable } from '../edit/params';
  import { changedValues, partsOf, setKeys, shapedField } from '../edit/parts';
  import { installContent } from '../pages/content/plans';
  import Dialog from '../parts/Dialog.svelte';
  import Empty from '../parts/Empty.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import { needsOf, type Job } from '../site/jobs';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { SKIP_UNAVAILABLE, exec, order } from './jobs';
  import MachineChoice from './MachineChoice.svelte';
  import { sparing } from './maintenance';
  import { nothing, propose } from './plan.svelte';

  /** No task has a space in its name. */
  const COMMAND = 'A command';
  const ABOUT_PARAMS = 'For this job only. Where one is empty, the value of the machine applies.';

  const { names, first = '', onclose }: { names?: string[]; first?: string; onclose: () => void } = $props();
  const all = async <T,>(plural: string) => (session.may('read', plural) ? (await readAll<T>(`/${plural}`)).items : []);
  const known = query(
    () => () =>
      Promise.all([all<Schema['Workflow']>('workflows'), all<Schema['Task']>('tasks'), all<Schema['Param']>('params')]),
    { on: ['workflow', 'task', 'param', 'content'] },
  );
  const [workflows = [], tasks = [], declared = []] = $derived(known.value ?? []);
  const mayExec = $derived(session.may('write', 'tasks'));
  let run = $derived(first);
  let chosen = $state.raw<string[]>([]);
  let commandLine = $state('');
  let texts = $state<Texts>({});
  let atOnce = $state<number | null>();
  let tolerate = $state<number | null>(0);
  let power = $state(false);
  let skipsUnavailable = $state(false);
  let faults = $state.raw<Fault[]>([]);
  const machines = $derived(names ?? chosen);
  const targets = $derived({
    machines,
    skip_unavailable: skipsUnavailable && machines.length > 1,
    at_once: atOnce,
  });
  const readsParam = (name: string) => session.may('read', 'params', { name });
  const isCommand = $derived(run === COMMAND);
  const about = $derived([...workflows, ...tasks].find((it) => it.name === run)?.description);
  const schema = $derived(schemaOfParams(withUnreadable(declared, addedParams(texts), readsParam)));
  const params = $derived(shapedField('params', { ...schema, description: ABOUT_PARAMS }, undefined));
  const needs = $derived(needsOf(run, workflows, tasks).join('\n'));
  const show = (job: Job) => (onclose(), route.go(to(['jobs', String(job.id)])));

  // The form has the params that the choice needs, and keeps those that are filled in.
  $effect(() => {
    const needed = needs.split('\n').filter(Boolean);
    untrack(() => {
      const filled = partsOf(params, texts).filter((it) => texts[it.id]);
      setKeys(params, texts, [...new Set([...needed, ...filled.map((it) => it.name)])]);
    });
  });

  function reviewCommand() {
    faults = commandLine.trim() ? [] : [{ path: 'command', text: 'This is missing.' }];
    const body = { command: [commandLine], ...targets };
    if (!faults.length) propose(sparing(machines, (_, skip) => exec({ ...body, skip }, show)));
  }

  async function reviewJob() {
    const isSecure = (name: string) => schema.properties?.[name]?.format === 'password';
    const body = { run, ...targets, tolerate: tolerate ?? 0, power };
    const plan = (fields: Fields) =>
      sparing(body.machines, (_, skip) =>
        order({ ...body, skip, params: (fields.params ?? {}) as Fields }, isSecure, show),
      );
    // Only params can have faults here. Once the wrong ones are left out, there may be none to ask about.
    const trial = async (tried: Fields) => (Object.keys(tried.params ?? {}).length ? plan(tried).run(DRY) : nothing());
    const typed = changedValues([params], texts);
    faults = await findFaults(typed.values, trial, typed.faults);
    if (!faults.length) propose(plan(typed.values));
  }
</script>

{#snippet options(label: string, items: { name: string }[])}
  {#if items.length}<optgroup {label}>
      {#each items as { name } (name)}<option>{name}</option>{/each}
    </optgroup>{/if}
{/snippet}

<Dialog title="Run" {onclose} onsubmit={() => (isCommand ? reviewCommand() : reviewJob())}>
  <Loaded answer={known}>
    {#if !workflows.length && !tasks.length}
      {const mayAdd = $derived(session.offers('write', 'content'))}
      <Empty text="There is no task or workflow that you can see. Muster brings some in the content pack «operations».">
        {#if mayAdd}<button type="button" onclick={() => propose(installContent('operations'))}>
            Add the built-in tasks…
          </button>{/if}
      </Empty>
    {/if}
    {#if workflows.length || tasks.length || mayExec}
      <label class="field">
        <span>Task or workflow{mayExec ? ', or a command' : ''}</span>
        <select required bind:value={run}>
          <option value="">Choose one</option>
          {#if mayExec}<option>{COMMAND}</option>{/if}
          {@render options('Workflows', workflows)}
          {@render options('Tasks', tasks)}
        </select>
      </label>
      {#if about}<p class="muted">{about}</p>{/if}
      {#if isCommand}<Entry label="Line for the shell" path="command" bind:text={commandLine} {faults} />{/if}
      {#if !names}<MachineChoice bind:names={chosen} />{/if}
      {#if run && !isCommand}<FieldInput field={params} bind:texts bind:faults isCompact />{/if}
      {#if machines.length > 1}
        <label class="choice"><input type="number" min="1" bind:value={atOnce} /> machines at a time</label>
        <p class="muted">
          {isCommand
            ? 'If empty: all.'
            : 'If empty: one where a step destroys or reboots, else all. A limit in the workflow applies.'}
        </p>
        {#if !isCommand}
          <label class="choice">
            <input type="number" min="0" bind:value={tolerate} /> may fail before the job pauses
          </label>
        {/if}
        <label class="choice"><input type="checkbox" bind:checked={skipsUnavailable} /> {SKIP_UNAVAILABLE}</label>
      {/if}
      {#if session.may('power', 'machines') && !isCommand}
        <label class="choice">
          <input type="checkbox" bind:checked={power} /> Use BMCs for the steps that install or boot
        </label>
      {/if}
      <Mistakes {faults} fields={[isCommand ? { path: 'command' } : params]} />
    {/if}
  </Loaded>
  {#snippet buttons()}<button class="primary" disabled={!run || !machines.length}>Review…</button>{/snippet}
</Dialog>

<style>
  [type='number'] {
    width: 5rem;
  }
</style>
