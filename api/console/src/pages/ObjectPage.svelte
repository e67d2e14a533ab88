<!-- One object of any kind, or a new one. -->
<script lang="ts">
  import { call, path } from '../api/request';
  import type { Fields, Kind, Schema } from '../api/types';
  import { propose } from '../change/plan.svelte';
  import RunDialog from '../change/RunDialog.svelte';
  import BringBack from '../edit/BringBack.svelte';
  import CopyDialog from '../edit/CopyDialog.svelte';
  import History from '../edit/History.svelte';
  import ObjectEditor from '../edit/ObjectEditor.svelte';
  import { remove } from '../edit/objects';
  import Stored from '../edit/Stored.svelte';
  import TemplateEditor from '../edit/TemplateEditor.svelte';
  import { nounOf } from '../edit/words';
  import Heading from '../parts/Heading.svelte';
  import Lacking from '../parts/Lacking.svelte';
  import Notice from '../parts/Notice.svelte';
  import Tabs from '../parts/Tabs.svelte';
  import { query } from '../site/query.svelte';
  import { titleOf } from '../site/pages';
  import { route, to } from '../site/route.svelte';
  import { session } from '../site/session.svelte';

  /** The kinds of which a copy needs no more than a new name. */
  const COPIED = ['templates', 'bootenvs', 'tasks', 'workflows', 'roles'];

  const { kind, key }: { kind: Kind; key?: string } = $props();
  const stored = query(() => key && (() => call<Fields>({ path: `/${kind.plural}` + path`/${key}` })), {
    on: () => [kind.one, 'content', 'medium'],
  });
  const tabs = $derived([...(kind.plural === 'templates' ? ['text'] : []), 'fields', 'history']);
  const tab = $derived(tabs.find((it) => it === route.query.tab) ?? tabs[0] ?? '');
  const thing = $derived(key ? { name: key } : undefined);
  const owner = $derived(stored.value?.owned_by);
  const mayWrite = $derived(session.may('write', kind.plural, thing) && !owner);
  const canWrite = $derived(mayWrite && session.isWritable && (!key || !!stored.value));
  const list = $derived(to(['objects', kind.plural]));
  const mayCopy = $derived(COPIED.includes(kind.plural) && session.offers('write', `${kind.plural}.*`));
  const mayRun = $derived(['tasks', 'workflows'].includes(kind.plural) && session.offers('run', 'machines'));
  let dialog = $state<'copy' | 'run'>();
  const onclose = () => (dialog = undefined);
</script>

<Heading title={key ?? `New ${nounOf(kind.one)}`} above={[titleOf(kind.plural), list]}>
  {#if stored.value && mayRun}<button onclick={() => (dialog = 'run')}>Run…</button>{/if}
  {#if stored.value && mayCopy}<button onclick={() => (dialog = 'copy')}>Copy…</button>{/if}
  {#if key && stored.problem?.status === 404}<BringBack {kind} {key} />{/if}
  {#if key && stored.value && !owner && session.offers('delete', kind.plural, thing) && !['settings', 'media'].includes(kind.plural)}
    <button onclick={() => propose({ ...remove(kind, key), after: () => route.go(list) })}>Delete…</button>
  {/if}
</Heading>
<Lacking verb="write" kind={kind.plural} {thing} />

{#if key}
  <Stored one={nounOf(kind.one)} answer={stored}>
    {#snippet children(value)}
      {#if owner}<Notice
          tone="off"
          text={`This belongs to the content pack \`${owner}\`, and is read-only.${mayCopy ? ' You can change a copy of it.' : ''}`}
        />{/if}
      {#if dialog === 'copy'}<CopyDialog {kind} stored={value} {onclose} />{/if}
      {#if dialog === 'run'}<RunDialog first={key} {onclose} />{/if}
      {#each (value.problems ?? []) as string[] as text (text)}<Notice tone="late" {text} />{/each}
      <Tabs {tabs} chosen={tab} />
      {#if tab === 'text'}
        <TemplateEditor {kind} stored={value as Schema['Template']} {mayWrite} {canWrite} />
      {:else if tab === 'fields'}
        <ObjectEditor {kind} stored={value} {mayWrite} {canWrite} />
      {:else}
        <History {kind} {key} {canWrite} />
      {/if}
    {/snippet}
  </Stored>
{:else if mayWrite}
  <ObjectEditor {kind} {mayWrite} {canWrite} />
{/if}
