<!-- One field of a form that is made from a schema: its label, its control or its parts, and what is wrong with it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Said from '../parts/Said.svelte';
  import Control from './Control.svelte';
  import { faultsBeside, faultsIn, isWithin, type Fault } from './faults';
  import Faults from './Faults.svelte';
  import { choicesOf, essence, exampleOf, removalId, textIn, type Field, type Texts } from './form';
  import type { Offers } from './offers';
  import { partsOf } from './parts';
  import Parts from './Parts.svelte';
  import { SECRET } from './secrets';
  import Ticks from './Ticks.svelte';

  const HINTS: Partial<Record<Field['control'], string>> = {
    lines: 'One on each line.',
    yaml: 'As YAML.',
    any: 'A text, or YAML as in [vim, git] or {serial: S123}.',
  };

  interface Props {
    field: Field;
    texts: Texts;
    /** Those of the whole form. */
    faults: Fault[];
    offers?: Offers;
    isReadOnly?: boolean;
    /** Whether its label stands above it, as in rows and dialogs. */
    isCompact?: boolean;
    note?: Snippet;
  }

  let { field, texts = $bindable(), faults = $bindable(), offers, isReadOnly, isCompact, note }: Props = $props();
  const id = $props.id();
  const { schema, control, shape } = $derived(field);
  const text = $derived(textIn(texts, field));
  const own = $derived(faultsBeside(faultsIn(faults, field.path), partsOf(field, texts)));
  const offered = $derived(
    (field.isParam ? undefined : offers?.(field.name)) ?? choicesOf(essence(schema).items ?? {})?.map(String),
  );
  const ticks = $derived(!shape && !field.isSecret && control === 'lines' ? offered : undefined);
  const chosen = $derived(text.split('\n').filter(Boolean));
  const isGroup = $derived(Boolean(shape || ticks));
  const about = $derived(schema.description?.replace(/\s+/g, ' ') ?? '');
  const how = $derived(isGroup ? '' : (HINTS[control] ?? ''));
  const example = $derived(isGroup || offered || isReadOnly ? '' : exampleOf(field));
  const meaning = $derived(schema['x-enum-descriptions']?.[schema.enum?.indexOf(text || schema.default) ?? -1]);
  const isRemoved = $derived(Boolean(texts[removalId(field)]));
  // A param is removed as a whole, by its row.
  const isRemovable = $derived(
    field.value === SECRET && !field.isRequired && !schema.writeOnly && !shape && !isWithin(field.path, 'params'),
  );
  const describedBy = $derived(`${id}-faults ${id}-about`);
</script>

{#snippet title()}<strong>{field.label}</strong>{#if field.isParam}&nbsp;<code>{field.name}</code>{/if}{/snippet}

<div
  class={['field', { compact: isCompact, broad: isGroup, parted: shape }]}
  role={isGroup ? 'group' : undefined}
  aria-labelledby={isGroup ? `${id}-label` : undefined}
  aria-describedby={isGroup ? describedBy : undefined}
  data-path={field.path}
  data-wrong={own.length ? '' : undefined}
>
  <div>
    {#if isGroup}
      <span id="{id}-label">{@render title()}</span>
    {:else}
      <label for={id}>{@render title()}</label>
    {/if}
    {#if field.isRequired && !isReadOnly}<span class="muted">required</span>{/if}
    <p class="muted" id="{id}-about">
      <Said text={about} />
      {how}
      {#if example}For example: <code class="example">{example}</code>{/if}
    </p>
  </div>
  <div>
    {#if shape}
      <Parts {field} bind:texts bind:faults {offers} {isReadOnly} />
    {:else if ticks}
      <Ticks offered={ticks} {chosen} {isReadOnly} onchange={(names) => (texts[field.id] = names.join('\n'))} />
      {#if field.name === 'profiles' && chosen.length > 1}<p class="muted">In this order: {chosen.join(', ')}</p>{/if}
    {:else}
      <Control
        {id}
        {field}
        {text}
        {describedBy}
        {offered}
        {isReadOnly}
        {isRemoved}
        isWrong={own.length > 0}
        onchange={(typed) => (texts[field.id] = typed)}
      />
      {#if isRemovable && !isReadOnly && !text}
        <button type="button" class="quiet" onclick={() => (texts[removalId(field)] = isRemoved ? undefined : 'yes')}>
          {isRemoved ? 'Keep' : 'Remove'}<span class="unseen">: {field.label}</span>
        </button>
      {/if}
    {/if}
    {#if meaning}<p class="muted"><Said text={meaning} /></p>{/if}
    <Faults id="{id}-faults" faults={own} />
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
  .compact,
  .parted {
    grid-template-columns: minmax(0, 1fr);
  }
  .parted {
    row-gap: 0.5rem;
  }
  .compact {
    align-content: space-between;
    padding: 0;
    border: 0;
  }
  .compact.broad {
    grid-column: 1 / -1;
  }
  .example {
    display: inline-block;
    vertical-align: top;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  p {
    font-size: 0.8125rem;
  }
</style>
