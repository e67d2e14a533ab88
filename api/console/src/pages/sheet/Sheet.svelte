<!-- Imports machines from a sheet. The file may have passwords, so the page keeps it only until then, and never shows it. -->
<script lang="ts">
  import { problemOf, type Refusal } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { propose } from '../../change/plan.svelte';
  import Empty from '../../parts/Empty.svelte';
  import Heading from '../../parts/Heading.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { binarySize } from '../../site/words';
  import { importSheet, importing } from './plan';
  import Preview from './Preview.svelte';
  import { columnsOf, outcomeOf } from './sheet';

  const FILE_MAX_MIB = 10;
  const unsaid = () => ({ columns: '', user: '', password: '', acceptsCertificates: false });

  let input = $state<HTMLInputElement>();
  let file = $state.raw<{ name: string; bytes: Promise<string> }>();
  let said = $state(unsaid());
  /** The request that the preview is about. Only this one is imported. */
  let tried = $state.raw<Schema['Import']>();
  let imported = $state.raw<Schema['Imported']>();
  let problem = $state.raw<Refusal['problem']>();
  let isReading = $state(false);
  let isEdited = $state(false);
  // The review offers to force it.
  const isWorthAReview = $derived(imported ? outcomeOf(imported.items).done.length : problem?.code === 'unrenderable');

  const base64 = (chosen: File) =>
    new Promise<string>((resolve, reject) => {
      if (chosen.size > FILE_MAX_MIB * 2 ** 20)
        throw new Error(`A spreadsheet can have at most ${binarySize(FILE_MAX_MIB)}. Split this one.`);
      const reader = new FileReader();
      reader.onload = () => resolve(String(reader.result).split(',')[1] ?? '');
      reader.onerror = () => reject(new Error('The file cannot be read. Choose it again.'));
      reader.readAsDataURL(chosen);
    });

  function choose({ currentTarget }: { currentTarget: HTMLInputElement }) {
    const [chosen] = currentTarget.files ?? [];
    if (!chosen) return;
    file = { name: chosen.name, bytes: base64(chosen) };
    currentTarget.value = '';
    void preview();
  }

  async function preview() {
    if (!file) return;
    [isReading, isEdited, tried, imported, problem] = [true, false, undefined, undefined, undefined];
    try {
      tried = {
        file: await file.bytes,
        columns: columnsOf(said.columns),
        bmc_user: said.user.trim() || undefined,
        bmc_password: said.password || undefined,
        accept_certificate: said.acceptsCertificates,
      };
      imported = await importing(tried, { isDry: true, force: false });
    } catch (error) {
      problem = problemOf(error);
    }
    isReading = false;
  }

  function finish(done: Schema['Imported']) {
    [imported, file, tried, problem, said] = [done, undefined, undefined, undefined, unsaid()];
  }
</script>

{#snippet chooser(text: string, isFirst: boolean)}
  <button
    type="button"
    class={{ primary: isFirst }}
    disabled={isReading || !session.isWritable}
    onclick={() => input?.click()}
  >
    {text}
  </button>
{/snippet}

<Heading title="Import a spreadsheet" above={['Machines', to(['machines'])]} />
<Lacking verb="write" kind="machines.*" />

{#if session.may('write', 'machines.*')}
  <input type="file" hidden bind:this={input} onchange={choose} />
  <div class="sections narrow">
    {#if file}
      <form class="stack" oninput={() => (isEdited = true)} onsubmit={(event) => (event.preventDefault(), preview())}>
        <p class="row"><strong>{file.name}</strong>{@render chooser('Choose another…', false)}</p>
        {#if problem}<Notice tone="failed" text={problem.detail} />{/if}
        <details>
          <summary>Say more about its columns and BMCs</summary>
          <div class="stack">
            <label class="field">
              <span>What columns mean</span>
              <textarea bind:value={said.columns} rows="2" spellcheck="false" placeholder="Mgmt IP=bmc.address"
              ></textarea>
            </label>
            <p class="muted">
              One on each line, as after <code>--column</code>: <code>Zeile=labels.row</code> or <code>IP=ignore</code>.
            </p>
            {#if session.may('power', 'machines')}
              <div class="row">
                <label class="field">
                  <span>User of BMCs</span><input bind:value={said.user} autocomplete="off" />
                </label>
                <label class="field">
                  <span>Password of BMCs</span>
                  <input type="password" bind:value={said.password} autocomplete="new-password" />
                </label>
              </div>
              <p class="muted">
                Both are for the rows that have none, as <code>--bmc-user</code> and <code>--bmc-password-file</code> are.
              </p>
              <label class="choice">
                <input type="checkbox" bind:checked={said.acceptsCertificates} />
                <span>
                  Accept the certificates of BMCs that have no accepted one (<code>--accept-certificate</code>)
                </span>
              </label>
            {/if}
          </div>
        </details>
        <div class="row">
          {#if isReading}
            <p class="muted" aria-busy="true">Reading the spreadsheet…</p>
          {:else if isEdited || !isWorthAReview}
            <button class={{ primary: isEdited }} disabled={!session.isWritable}>Read it again</button>
          {:else}
            <button
              type="button"
              class="primary"
              disabled={!session.isWritable}
              onclick={() => file && tried && propose(importSheet(file.name, tried, finish))}
            >
              Import…
            </button>
          {/if}
        </div>
      </form>
    {:else if imported}
      <div class="row">
        <a class="button primary" href={to(['machines'])}>Go to the machines</a>
        {@render chooser('Choose another…', false)}
      </div>
    {:else}
      <Empty
        text="A CSV or xlsx file with a header, and columns such as name, MAC, address, rack, BMC and serial. You see how it was read before anything changes."
        command="muster machines import FILE --dry-run"
      >
        {@render chooser('Choose a spreadsheet…', true)}
      </Empty>
    {/if}
    {#if imported}<Preview {imported} isDone={!file} />{/if}
  </div>
{/if}
