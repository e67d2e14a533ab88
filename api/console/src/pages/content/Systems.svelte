<!-- The systems that can be installed, and their media. -->
<script lang="ts">
  import { read, readAll } from '../../api/request';
  import { propose } from '../../change/plan.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Said from '../../parts/Said.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { size, some } from '../../site/words';
  import { abandoned, type Uploaded } from './abandoned';
  import { isoImport } from './import.svelte';
  import MediaNeeded from './MediaNeeded.svelte';
  import { discardFiles, installContent, removeMedium } from './plans';
  import Upload from './Upload.svelte';

  const on = ['content', 'medium', 'bootenv', 'artifact'];
  const builtIn = query(() => () => read('/built-in'));
  const bootenvs = query(() => () => read('/bootenvs'), { on });
  const media = query(() => () => read('/media'), { on, everyMs: 5000 });
  const uploads = query(
    () =>
      session.may('delete', 'artifacts') &&
      (() => readAll<Uploaded>('/search/artifacts', { where: 'path~"media/uploads/*"', fields: 'path,updated_at' })),
    { on },
  );
  // A page that is closed before its ISO has become a medium leaves the files behind.
  const leftOver = $derived(
    !isoImport.file &&
      media.value &&
      discardFiles(abandoned(uploads.value?.items ?? [], Date.now()), media.value.items),
  );
  const systems = $derived(builtIn.value?.items.filter((it) => it.bootenvs.length) ?? []);
  const others = $derived(systems.filter(({ name }) => !bootenvs.value?.items.some((it) => it.owned_by === name)));
  let lacksMedia = $state('');

  function add(name: string) {
    if (media.value?.items.some((medium) => medium.system === name)) propose(installContent(name));
    else lacksMedia = name;
  }
</script>

<Lacking verb="write" kind="media" />
<div class="sections">
  <section class="stack">
    <h2>Install media</h2>
    {#if session.may('write', 'artifacts') && session.may('write', 'media')}<Upload
        builtIn={systems}
        media={media.value?.items ?? []}
      />{/if}
    {#if leftOver}
      <p class="muted">
        Some files were uploaded more than a day ago and belong to no install media.
        <button class="quiet" disabled={!session.isWritable} onclick={() => propose(leftOver)}>Delete them…</button>
      </p>
    {/if}
    <Loaded answer={media}>
      {#snippet children({ items })}
        {#if items.length}
          <Table
            label="Install media"
            columns={['Name', 'OS', 'Version', 'Architecture', 'Size', 'Uploaded', 'Copies', '']}
          >
            {#each items as it (it.name)}
              <tr>
                <td class="nowrap"><a href={to(['objects', 'media', it.name])}>{it.name}</a></td>
                <td class="nowrap">{it.system ?? 'unknown'}</td>
                <td>
                  {it.version ?? '–'}{#if it.outdated}<span class="late">, outdated</span>{/if}
                </td>
                <td>{it.arch}</td>
                <td class="nowrap">{size(it.total_bytes ?? 0)}</td>
                <td><Ago time={it.uploaded_at} /></td>
                <td class="nowrap">
                  {#if it.missing?.length}<Status tone="busy">Not yet on {some(it.missing)}</Status>{:else}<Status
                      tone="good"
                    >
                      On all nodes
                    </Status>{/if}
                </td>
                <td class="number">
                  {#if session.offers('delete', 'media', it)}<button
                      class="quiet"
                      aria-label="Remove {it.name}"
                      onclick={() => propose(removeMedium(it, items))}
                    >
                      Remove…
                    </button>{/if}
                </td>
              </tr>
            {/each}
          </Table>
        {:else}
          <p class="muted">
            There are no install media yet. They are the files that an OS boots: an ISO, or what <code>
              muster media add image --root
            </code> fetches.
          </p>
        {/if}
      {/snippet}
    </Loaded>
  </section>
  <section class="stack">
    <h2>Operating systems</h2>
    <Loaded answer={bootenvs}>
      {#snippet children({ items })}
        <Table label="Operating systems" columns={['OS', 'Description', 'State', '']} wide={['Description']}>
          {#each items as it (it.name)}
            <tr>
              <td class="nowrap"><a href={to(['objects', 'bootenvs', it.name])}>{it.name}</a></td>
              <td class="wide">{it.description ?? ''}</td>
              <td colspan="2">
                {#if it.available}<Status tone="good">Ready</Status>{:else}<Status tone="late">
                    <Said text={it.problems?.[0] ?? ''} />
                  </Status>{/if}
              </td>
            </tr>
          {/each}
          {#each others as it (it.name)}
            <tr>
              <td class="nowrap">{it.name}</td>
              <td class="wide muted">{it.description ?? ''}</td>
              <td class="nowrap"><Status tone="off">Not added</Status></td>
              <td class="number">
                {#if session.offers('write', 'content')}<button
                    class="quiet"
                    aria-label="Add {it.name}"
                    onclick={() => add(it.name)}
                  >
                    Add…
                  </button>{/if}
              </td>
            </tr>
          {/each}
        </Table>
      {/snippet}
    </Loaded>
  </section>
</div>

{#if lacksMedia}<MediaNeeded name={lacksMedia} onclose={() => (lacksMedia = '')} />{/if}
