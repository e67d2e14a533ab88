<!-- The files that a machine would get with a bootenv. -->
<script lang="ts">
  import { read } from '../../api/request';
  import Rendered from '../../edit/Rendered.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import { query } from '../../site/query.svelte';
  import { route, to } from '../../site/route.svelte';
  import { live } from '../../site/live.svelte';

  interface Props {
    name: string;
    /** That of its last install. */
    bootenv?: string;
    on: () => string[];
  }

  const { name, bootenv: installed, on }: Props = $props();
  const bootenvs = query(() => () => read('/bootenvs'), { on: ['bootenv'] });
  const withFiles = $derived(bootenvs.value?.items.filter((it) => it.files?.length) ?? []);
  const wishes = $derived([route.query.bootenv, live.machines?.find((it) => it.name === name)?.bootenv, installed]);
  const bootenv = $derived(wishes.flatMap((wish) => withFiles.filter((it) => it.name === wish))[0] ?? withFiles[0]);
  const file = $derived(bootenv?.files?.find((it) => it.path === route.query.file) ?? bootenv?.files?.[0]);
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
    {#key file.template}
      <Rendered label={file.path} machine={name} template={file.template} bootenv={bootenv.name} {on} />
    {/key}
  {:else}
    <p class="muted">No bootenv has files.</p>
  {/if}
</Loaded>
