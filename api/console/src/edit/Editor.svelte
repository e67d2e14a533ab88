<script lang="ts">
  import { untrack } from 'svelte';
  import type { JsonSchema } from '../api/types';
  import * as later from '../later';
  import type { Mistake, openEditor } from './editor';
  import { withLineEnds } from './line-ends';

  interface Props {
    label: string;
    /** It is read once. After that the editor only writes it, with the line ends that it had. */
    text: string;
    schema?: JsonSchema;
    isReadOnly?: boolean;
    mistake?: Mistake;
  }

  let { label, text = $bindable(), schema, isReadOnly = false, mistake }: Props = $props();
  let editor = $state.raw<ReturnType<typeof openEditor>>();
  const original = untrack(() => text);
  const onchange = (edited: string) => (text = withLineEnds(original, edited));

  const attach = (open: typeof openEditor) => (host: HTMLElement) => {
    const opened = untrack(() => open(host, { label, text, schema, onchange }));
    editor = opened;
    return opened.close;
  };

  $effect(() => editor?.mark(mistake));
  $effect(() => editor?.setReadOnly(isReadOnly));
</script>

{#await later.editor() then { openEditor: open }}
  <div {@attach attach(open)}></div>
{:catch}
  <textarea
    aria-label={label}
    rows="16"
    readonly={isReadOnly}
    spellcheck="false"
    value={original}
    oninput={(event) => onchange(event.currentTarget.value)}></textarea>
{/await}
