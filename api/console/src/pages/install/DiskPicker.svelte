<!-- Fills in the field of the param `install-disk`. -->
<script lang="ts">
  import { readAll } from '../../api/request';
  import { parse, yaml } from '../../edit/yaml';
  import type { Hardware } from '../../site/hardware';
  import { query } from '../../site/query.svelte';
  import { line, named } from '../../site/words';
  import { diskChoices, type DiskChoice } from './params';

  interface Props {
    names: string[];
    /** What the field has now, as YAML. */
    text: string;
    /** Whether the layout takes two disks. */
    isRaid: boolean;
    onchange: (text: string) => void;
  }

  const { names, text, isRaid, onchange }: Props = $props();
  const id = $props.id();
  const readHardware = () =>
    readAll<{ hardware?: Hardware | null }>('/search/machines', { where: named(names), fields: 'hardware' });
  const found = query(() => names.length === 1 && readHardware, { on: ['hardware'] });
  const disks = $derived(found.value?.items[0]?.hardware?.disks ?? []);
  const picked = $derived.by((): unknown[] => {
    try {
      return [parse(text) ?? []].flat();
    } catch {
      // The field itself reports a text that is no YAML.
      return [];
    }
  });
  const isPicked = ({ value }: DiskChoice) => picked.some((disk) => line(disk) === line(value));

  function pick(choice: DiskChoice) {
    const others = picked.filter((disk) => line(disk) !== line(choice.value));
    const next = isPicked(choice) ? others : [...others, choice.value];
    if (isRaid) onchange(next.length ? yaml(next).trimEnd() : '');
    else onchange(yaml(choice.value).trimEnd());
  }
</script>

<div class="picker" role={isRaid ? 'group' : 'radiogroup'} aria-labelledby={id}>
  <strong {id}>{isRaid ? 'Pick two disks for RAID 1' : 'Pick a disk'}</strong>
  {#each diskChoices(disks) as choice, at (at)}
    <label class="choice">
      <input
        type={isRaid ? 'checkbox' : 'radio'}
        name={id}
        checked={isPicked(choice) && (isRaid || picked.length === 1)}
        onchange={() => pick(choice)}
      />
      {choice.label}
    </label>
  {/each}
  {#if found.value && !disks.length}
    <p class="muted">This machine has not reported its disks. It does so when it boots the discovery image.</p>
  {/if}
</div>

<style>
  .picker {
    display: grid;
    gap: 0.25rem;
    padding-bottom: 0.75rem;
  }
</style>
