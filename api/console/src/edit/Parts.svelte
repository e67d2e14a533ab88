<!-- The parts of a field: the fields of a group, the rows of a list, or params. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { faultsBeside, faultsIn, type Fault } from './faults';
  import Faults from './Faults.svelte';
  import FieldInput from './FieldInput.svelte';
  import type { Field, Texts } from './form';
  import type { Offers } from './offers';
  import { addRow, keysOf, partsOf, setKeys } from './parts';
  import Parts from './Parts.svelte';
  import { rowWord, withArticle } from './words';

  /** A group with so few fields shows them all. */
  const SHORT_GROUP = 5;
  /** Longer groups show these at once, beside those that are required, are secrets or have a value. */
  const USUAL = ['task', 'approve', 'vendor', 'model', 'serial', 'selector', 'user'];

  interface Props {
    field: Field;
    texts: Texts;
    faults: Fault[];
    offers?: Offers;
    isReadOnly?: boolean;
  }

  let { field, texts = $bindable(), faults = $bindable(), offers, isReadOnly }: Props = $props();
  const id = $props.id();
  const parts = $derived(partsOf(field, texts).toSorted((one, other) => rank(one) - rank(other)));
  const keys = $derived(keysOf(field, texts));
  const hasRows = $derived(field.shape !== 'params');
  let host = $state<HTMLElement>();
  let wanted = $state('');

  function rank({ name, isRequired }: Field) {
    return field.shape !== 'group' ? 0 : ['name', 'verbs', 'address', 'user'].includes(name) ? 0 : isRequired ? 1 : 2;
  }

  const isUsual = (part: Field) =>
    parts.length <= SHORT_GROUP ||
    part.isRequired ||
    part.isSecret ||
    USUAL.includes(part.name) ||
    part.original !== '';

  /** Faults name rows by their positions, so they do not hold for another order. */
  function arrange(order: string[]) {
    setKeys(field, texts, order);
    if (faultsIn(faults, field.path).length) faults = faultsBeside(faults, [field]);
  }

  function remove(key: string) {
    arrange(keys.filter((it) => it !== key));
    host?.querySelector<HTMLElement>(':scope > .add :is(input, button)')?.focus();
  }

  const moveUp = (at: number) => arrange(keys.toSpliced(at - 1, 2, ...keys.slice(at - 1, at + 1).reverse()));

  async function add() {
    const name = wanted.trim();
    if (hasRows) addRow(field, texts);
    else if (name && !keys.includes(name)) setKeys(field, texts, [...keys, name]);
    else return;
    wanted = '';
    await tick();
    const last = [...(host?.querySelectorAll(':scope > .part') ?? [])].at(-1);
    last?.querySelector<HTMLElement>('input, select, textarea')?.focus();
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== 'Enter') return;
    event.preventDefault();
    void add();
  }
</script>

{#snippet group(list: Field[])}
  <div class="group">
    {#each list as part (part.id)}<FieldInput
        field={part}
        bind:texts
        bind:faults
        {offers}
        {isReadOnly}
        isCompact
      />{/each}
  </div>
{/snippet}

{#if field.shape === 'group'}
  {@render group(parts.filter(isUsual))}
  {#if !isReadOnly && !parts.every(isUsual)}
    <details><summary>More</summary>{@render group(parts.filter((it) => !isUsual(it)))}</details>
  {/if}
{:else}
  <div class="stack" bind:this={host}>
    {#each parts as part, at (part.id)}
      {const own = $derived(hasRows ? faultsBeside(faultsIn(faults, part.path), partsOf(part, texts)) : [])}
      <div
        class={['part', { pair: field.shape === 'pairs' || field.shape === 'pools', boxed: field.shape === 'rows' }]}
        role={hasRows ? 'group' : undefined}
        aria-label={hasRows ? part.label : undefined}
        aria-describedby={hasRows ? `${id}-${at}` : undefined}
        data-wrong={own.length ? '' : undefined}
      >
        <div class="fields">
          {#if hasRows}
            <Parts field={part} bind:texts bind:faults {offers} {isReadOnly} />
          {:else}
            <FieldInput field={part} bind:texts bind:faults {isReadOnly} isCompact />
          {/if}
          <Faults id="{id}-{at}" faults={own} />
        </div>
        {#if !isReadOnly}
          {#if at > 0 && field.shape === 'rows'}
            <button type="button" class="quiet" onclick={() => moveUp(at)}>
              Move up<span class="unseen">: {part.label}</span>
            </button>
          {/if}
          <button type="button" class="quiet" onclick={() => remove(part.name)}>
            Remove<span class="unseen">: {part.label}</span>
          </button>
        {/if}
      </div>
    {/each}
    {#if isReadOnly}
      {#if !parts.length}<p class="muted">None</p>{/if}
    {:else}
      <div class="row add">
        {#if field.shape === 'params'}
          <input
            aria-label="Param to add"
            list={id}
            autocomplete="off"
            autocapitalize="off"
            bind:value={wanted}
            {onkeydown}
          />
          <datalist {id}>
            {#each Object.keys(field.schema.properties ?? {}).filter((it) => !keys.includes(it)) as value (value)}<option
                {value}
              ></option>{/each}
          </datalist>
        {/if}
        <button type="button" onclick={add}>Add {withArticle(rowWord(field.name))}</button>
      </div>
    {/if}
  </div>
{/if}

<style>
  .group {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--least, 12rem)), 1fr));
    gap: 0.75rem 1rem;
  }
  .part {
    position: relative;
    display: flex;
    flex-wrap: wrap;
    align-items: end;
    justify-content: end;
    gap: 0.25rem 0.5rem;
  }
  .fields {
    flex: 1 1 18rem;
    min-width: 0;
  }
  .boxed {
    padding: 0.75rem;
    border: 1px solid var(--line);
    border-radius: 4px;
  }
  .boxed > .fields {
    flex-basis: 100%;
  }
  .part > button {
    min-height: var(--control);
  }
  /* Pairs stand like a table: side by side, with their labels shown only once. */
  .pair > .fields {
    --least: 7rem;
    flex-basis: 15rem;
  }
  .pair + .pair :global(.compact > :first-child) {
    position: absolute;
    width: 1px;
    height: 1px;
    overflow: hidden;
    clip-path: inset(50%);
  }
</style>
