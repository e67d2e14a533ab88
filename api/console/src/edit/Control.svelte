<!-- The one control of a field that has no parts. -->
<script lang="ts">
  import SecretInput from '../parts/SecretInput.svelte';
  import { choicesOf, textOf, type Field } from './form';
  import { SECRET } from './secrets';
  import { choiceWord } from './words';

  /** A browser is slow with thousands of suggestions. Typing finds the others. */
  const SUGGESTIONS_MAX = 100;

  interface Props {
    id: string;
    field: Field;
    text: string;
    onchange: (text: string) => void;
    describedBy: string;
    offered?: string[];
    isWrong: boolean;
    isReadOnly?: boolean;
    /** Whether its stored secret is to be removed. */
    isRemoved?: boolean;
  }

  const { id, field, text, onchange, describedBy, offered, isWrong, isReadOnly, isRemoved }: Props = $props();
  const { schema, control, isSecret } = $derived(field);
  const byDefault = $derived(textOf(control, schema.default));
  const named = $derived({
    id,
    'aria-required': field.isRequired,
    'aria-invalid': isWrong,
    'aria-describedby': describedBy,
  });
  const common = $derived({
    ...named,
    value: text,
    oninput: (event: { currentTarget: { value: string } }) => onchange(event.currentTarget.value),
  });
  const fate = $derived(isReadOnly ? 'hidden' : isRemoved ? 'to be removed' : 'unchanged');
  const typed = $derived({
    readonly: isReadOnly,
    spellcheck: false,
    placeholder: byDefault ? `Default: ${byDefault}` : undefined,
  });
  const rows = $derived(Math.min(Math.max((text || byDefault).split('\n').length, 2), text ? 14 : 4));
  const suggested = $derived(
    offered && offered.length > SUGGESTIONS_MAX
      ? offered.filter((it) => it.includes(text)).slice(0, SUGGESTIONS_MAX)
      : offered,
  );
</script>

{#if isSecret}
  <SecretInput
    {...named}
    bind:value={() => text, onchange}
    hasLines={['text', 'lines', 'yaml'].includes(control)}
    readonly={isReadOnly || isRemoved}
    placeholder={field.value === SECRET ? fate : undefined}
  />
{:else if control === 'choice'}
  <select {...common} disabled={isReadOnly}>
    <option value="">{schema.default == null ? 'Not set' : `Default (${choiceWord(schema.default)})`}</option>
    {#each choicesOf(schema) ?? [] as choice (choice)}<option value={String(choice)}>
        {choiceWord(choice)}
      </option>{/each}
  </select>
{:else if control === 'word' || control === 'number'}
  <input
    {...common}
    {...typed}
    type="text"
    list={suggested && `${id}-offers`}
    autocomplete="off"
    autocapitalize="off"
  />
  {#if suggested}
    <datalist id="{id}-offers">
      {#each suggested as value (value)}<option {value}></option>{/each}
    </datalist>
  {/if}
{:else}
  <textarea {...common} {...typed} {rows}></textarea>
{/if}

<style>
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
  [aria-invalid='true'] {
    border-color: var(--failed);
  }
</style>
