<!-- Asks what to run on machines. -->
<script lang="ts">
  import { problemOf, readAll } from '../api/request';
  import Dialog from '../parts/Dialog.svelte';
  import Empty from '../parts/Empty.svelte';
  import Loaded from '../parts/Loaded.svelte';
  import Notice from '../parts/Notice.svelte';
  import { paramsOf, type Job } from '../site/jobs';
  import { query } from '../site/query.svelte';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';
  import { order } from './jobs';
  import { propose } from './plan.svelte';

  type Named = { name: string; description?: string | null; secure?: boolean };

  const { names, onclose }: { names: string[]; onclose: () => void } = $props();
  const all = async (plural: string) => (session.may('read', plural) ? (await readAll<Named>(`/${plural}`)).items : []);
  const known = query(() => () => Promise.all([all('workflows'), all('tasks'), all('params')]), {
    on: ['workflow', 'task', 'param'],
  });
  const [workflows = [], tasks = [], params = []] = $derived(known.value ?? []);
  let run = $state('');
  let text = $state('');
  let atOnce = $state<number | null>();
  let tolerate = $state<number | null>(0);
  let power = $state(false);
  let mistake = $state('');
  const about = $derived([...workflows, ...tasks].find((it) => it.name === run)?.description);

  function review() {
    // Without the right to read params, any of them may be a secret.
    const isSecure = (name: string) =>
      !session.may('read', 'params') || params.some((it) => it.name === name && it.secure);
    const show = (job: Job) => (onclose(), route.go(to(['jobs', String(job.id)])));
    try {
      const body = { run, machines: names, params: paramsOf(text), at_once: atOnce, tolerate: tolerate ?? 0, power };
      propose(order(body, isSecure, show));
      mistake = '';
    } catch (error) {
      mistake = problemOf(error).detail;
    }
  }
</script>

{#snippet options(label: string, items: Named[])}
  {#if items.length}<optgroup {label}
      >{#each items as { name } (name)}<option>{name}</option>{/each}</optgroup
    >{/if}
{/snippet}

<Dialog title="Run" {onclose} onsubmit={review}>
  <Loaded answer={known}>
    {#if workflows.length || tasks.length}
      <label class="field">
        <span>Task or workflow</span>
        <select required bind:value={run}>
          <option value="">Choose one</option>
          {@render options('Workflows', workflows)}
          {@render options('Tasks', tasks)}
        </select>
      </label>
      {#if about}<p class="muted">{about}</p>{/if}
      <label class="field">
        <span>Params, for this job only</span>
        <textarea bind:value={text} rows="2" spellcheck="false" placeholder="name=value, one on each line"></textarea>
      </label>
      {#if names.length > 1}
        <label class="choice"><input type="number" min="1" bind:value={atOnce} /> machines at a time</label>
        <p class="muted">If empty: one where a step destroys or reboots, else all. A limit in the workflow holds.</p>
        <label class="choice"
          ><input type="number" min="0" bind:value={tolerate} /> may fail before the job pauses</label
        >
      {/if}
      {#if session.may('power', 'machines')}
        <label class="choice"
          ><input type="checkbox" bind:checked={power} /> Use controllers for the steps that install or boot</label
        >
      {/if}
      {#if mistake}<Notice tone="failed" text={mistake} />{/if}
    {:else}
      <Empty
        text="There is no task or workflow that you can see. Muster brings some."
        command="muster content install operations"
      />
    {/if}
  </Loaded>
  {#snippet buttons()}<button class="primary" disabled={!run}>Review…</button>{/snippet}
</Dialog>

<style>
  [type='number'] {
    width: 5rem;
  }
</style>
