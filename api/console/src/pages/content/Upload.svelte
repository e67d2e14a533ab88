<script lang="ts">
  import type { Schema } from '../../api/types';
  import { propose } from '../../change/plan.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { session } from '../../site/session.svelte';
  import { line, size } from '../../site/words';
  import { isoImport as it } from './import.svelte';
  import { addMedium, discardFiles } from './plans';

  const { builtIn, media }: { builtIn: Schema['BuiltIn'][]; media: Schema['Medium'][] } = $props();
  const medium = $derived(it.recognised?.medium);
  let name = $derived(line(medium?.name));
  let input = $state<HTMLInputElement>();

  function review(event: Event) {
    event.preventDefault();
    const withContent = builtIn.some((one) => one.name === medium?.system) && session.may('write', 'content');
    const plan = addMedium(
      { ...medium, name },
      it.file?.name ?? '',
      withContent,
      media.find((one) => one.name === name),
    );
    propose({ ...plan, after: () => it.begin() });
  }

  function discard() {
    const plan = discardFiles([it.stored, ...(Object.values(medium?.files ?? {}) as string[])], media);
    if (plan && session.offers('delete', 'artifacts')) propose({ ...plan, after: () => it.begin() });
    else it.begin();
  }

  function choose(event: { currentTarget: HTMLInputElement }) {
    it.begin(event.currentTarget.files?.[0]);
    event.currentTarget.value = '';
  }
</script>

{#if !it.file}
  <div class="row">
    <input type="file" hidden bind:this={input} onchange={choose} />
    <button class="primary" disabled={!session.offers('write', 'artifacts')} onclick={() => input?.click()}>
      Upload an ISO…
    </button>
    <span class="muted">If an upload breaks off, choose the same file again. It goes on where it stopped.</span>
  </div>
{:else}
  <form class="stack narrow upload" aria-label="Upload" onsubmit={review}>
    <p><strong>{it.file.name}</strong> <span class="muted">{size(it.file.size)}</span></p>
    {#if it.isRunning}
      <progress aria-label={it.stage} max={it.file.size} value={it.stage === 'Recognising' ? it.file.size : it.bytes}
      ></progress>
      <p class="muted">{it.stage}{it.stage === 'Recognising' ? '…' : `: ${size(it.bytes)}`}</p>
    {/if}
    {#if it.problem}<Notice tone="failed" text={it.problem} />{/if}
    {#if medium && !it.isRunning}
      {#if medium.system}
        <Notice
          tone="good"
          text={`This is \`${medium.system}\` for ${medium.arch}${medium.version ? `, version ${medium.version}` : ''}.`}
        />
      {:else}
        <Notice tone="late" text="Muster does not know this OS. Its files can be served, but it cannot boot." />
        <label class="field">
          <span>Take it for</span>
          <select onchange={(event) => it.resume(event.currentTarget.value || undefined)}>
            <option value="">No OS</option>
            {#each builtIn as one (one.name)}<option>{one.name}</option>{/each}
          </select>
        </label>
      {/if}
      {#each it.recognised?.warnings ?? [] as text (text)}<Notice tone="late" {text} />{/each}
      <label class="field"><span>Name of the install media</span><input bind:value={name} required /></label>
    {/if}
    <div class="row">
      {#if it.isRunning}
        <button type="button" onclick={() => it.stop()}>Pause</button>
      {:else}
        {#if medium}<button class="primary">Add the install media…</button>{:else if !it.isRefused}<button
            type="button"
            class="primary"
            onclick={() => it.resume()}
          >
            Go on
          </button>{/if}
        <button type="button" onclick={discard}>Discard</button>
      {/if}
    </div>
  </form>
{/if}

<style>
  .upload {
    padding: 1rem;
    border: 1px solid var(--line);
    border-radius: 4px;
  }
  progress {
    width: 100%;
    accent-color: var(--busy);
  }
</style>
