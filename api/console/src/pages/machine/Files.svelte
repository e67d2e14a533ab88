<!-- The files that a machine would get with a bootenv. -->
<script lang="ts">
  import { call, path, read } from '../../api/request';
  import Rendered from '../../edit/Rendered.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { live } from '../../site/live.svelte';

  interface Props {
    name: string;
    labels?: Record<string, string>;
    /** That of its last install. */
    bootenv?: string;
    on: () => string[];
  }

  const { name, labels, bootenv: installed, on }: Props = $props();
  const bootenvs = query(() => () => read('/bootenvs'), { on: ['bootenv'] });
  const withFiles = $derived(bootenvs.value?.items.filter((it) => it.files?.length) ?? []);
  const wishes = $derived([route.query.bootenv, live.machines?.find((it) => it.name === name)?.bootenv, installed]);
  const bootenv = $derived(wishes.flatMap((wish) => withFiles.filter((it) => it.name === wish))[0] ?? withFiles[0]);
  const file = $derived(bootenv?.files?.find((it) => it.path === route.query.file) ?? bootenv?.files?.[0]);
  const [template, bootenvName] = $derived([file?.template, bootenv?.name]);
  const may = $derived(session.may('render', 'machines', { name, labels }));
  const text = query(
    () => {
      const request = { path: path`/machines/${name}/render`, query: { template, bootenv: bootenvName } };
      return may && template && (() => call<string>(request));
    },
    // A rendering with secrets goes into the record, so the steps of a boot do not repeat it.
    { on: () => ['machine', ...on().slice(1)], restMs: 1000 },
  );
</script>

<Loaded answer={bootenvs}>
  {#if bootenv && file}
    <div class="row">
      <select
        aria-label="Bootenv"
        value={bootenv.name}
        onchange={(event) => route.go(route.with({ bootenv: event.currentTarget.value, file: '' }))}
      >
        {#each withFiles as it (it.name)}<option>{it.name}</option>{/each}
      </select>
      {#each bootenv.files ?? [] as it (it.path)}<a
          class="chip"
          aria-current={it === file}
          href={route.with({ file: it.path })}
        >
          {it.path}
        </a>{/each}
      <a href={to(['objects', 'templates', file.template], { machine: name, bootenv: bootenv.name })}>
        Open the template
      </a>
    </div>
    <Lacking verb="render" kind="machines" thing={{ name, labels }} />
    {#if may}
      <Loaded answer={text}>{#snippet children(it)}<Rendered label={file.path} text={it} />{/snippet}</Loaded>
    {/if}
  {:else}
    <p class="muted">No bootenv has files.</p>
  {/if}
</Loaded>
