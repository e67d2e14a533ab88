<!-- One field of a form that is made from a schema. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Said from '../parts/Said.svelte';
  import { line } from '../site/words';
  import { choicesOf, textOf, type Field } from './form';

  interface Props {
    field: Field;
    /** The texts of the form that differ from the original ones. */
    texts: Record<string, string | undefined>;
    isRequired?: boolean;
    isReadOnly?: boolean;
    isSecret?: boolean;
    note?: Snippet;
  }

  let { field, texts = $bindable(), isRequired, isReadOnly, isSecret, note }: Props = $props();
  const id = $props.id();
  const { name, schema, control, original } = $derived(field);
  const value = $derived(texts[name] ?? original);
  const example = $derived(isSecret ? '' : textOf(control, schema.examples?.[0]));
  const common = $derived({
    id,
    value,
    required: isRequired,
    'aria-describedby': `${id}-about`,
    oninput: (event: { currentTarget: { value: string } }) => (texts[name] = event.currentTarget.value),
  });
  const typed = $derived({
    readonly: isReadOnly,
    spellcheck: false,
    placeholder: example && !isReadOnly ? `e.g. ${example}` : undefined,
  });
  const rows = $derived(Math.min(Math.max((value || example).split('\n').length, 2), value ? 14 : 4));
</script>

<div class="field">
  <div>
    <label for={id}><strong>{name}</strong></label>
    {#if isRequired}<span class="muted">required</span>{/if}
    <p class="muted" id="{id}-about">
      <Said text={schema.description?.replace(/\s+/g, ' ') ?? ''} />
      {control === 'lines' ? 'One on each line.' : control === 'yaml' ? 'As YAML.' : ''}
    </p>
  </div>
  <div>
    {#if control === 'choice'}
      <select {...common} disabled={isReadOnly}>
        <option value="">{schema.default == null ? 'Not set' : `Default (${line(schema.default)})`}</option>
        {#each choicesOf(schema) ?? [] as choice (choice)}<option>{String(choice)}</option>{/each}
      </select>
    {:else if control === 'word' || control === 'number'}
      <input
        {...common}
        {...typed}
        type={isSecret ? 'password' : 'text'}
        autocomplete={isSecret ? 'new-password' : 'off'}
        autocapitalize="off"
      />
    {:else}
      <textarea {...common} {...typed} {rows}></textarea>
    {/if}
    {#if note}<p class="muted">{@render note()}</p>{/if}
  </div>
</div>

<style>
  .field {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 18rem), 1fr));
    gap: 0.25rem 2rem;
    padding: 0.75rem 0;
    border-top: 1px solid var(--line);
  }
  p {
    font-size: 0.8125rem;
  }
  input,
  select,
  textarea {
    display: block;
    width: 100%;
  }
  :is(input, textarea):read-only {
    border-color: var(--line);
    background: var(--raised);
  }
</style>
