<!-- The files that a script has sent back. -->
<script lang="ts">
  import { problemOf, send } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { download } from '../../parts/download';
  import Notice from '../../parts/Notice.svelte';
  import { session } from '../../site/session.svelte';
  import { size } from '../../site/words';

  const { id, machine, result }: { id: string; machine: string; result: Schema['AttemptResult'] } = $props();
  const may = $derived(session.may('secrets', 'machines'));
  let mistake = $state('');

  async function fetchFile(name: string) {
    try {
      const query = { machine, name, attempt: result.attempt };
      const answer = await send({ path: `/jobs/${id}/file`, query, headers: { accept: '*/*' } });
      download(name, await answer.blob(), 'application/octet-stream');
      mistake = '';
    } catch (error) {
      mistake = problemOf(error).detail;
    }
  }
</script>

<div class="row">
  <span class="muted">Files:</span>
  {#each result.files ?? [] as file (file.name)}
    {#if may}
      <button class="quiet" onclick={() => fetchFile(file.name)}>
        <span class="clip">Download {file.name} ({size(file.size)})</span>
      </button>
    {:else}
      <span>{file.name} ({size(file.size)})</span>
    {/if}
  {/each}
  {#if !may}<span class="muted">To download them, you need the permission <code>secrets</code> on machines.</span>{/if}
</div>
{#if mistake}<Notice tone="failed" text={mistake} />{/if}
