<!-- Asks for the storage layout of a machine, as YAML. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { problemOf } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { parse, yaml } from '../../edit/yaml';
  import Dialog from '../../parts/Dialog.svelte';
  import Notice from '../../parts/Notice.svelte';
  import { binarySize } from '../../site/words';

  const EXAMPLE = `- disks: {size: smallest}
  volumes:
    - {mount: /, size: 30G}
    - {mount: /srv}
`;

  interface Props {
    name: string;
    /** The present one. */
    layout?: unknown[];
    disks: Schema['StorageDevice'][];
    onreview: (layout: unknown) => void;
    onclose: () => void;
  }

  const { name, layout, disks, onreview, onclose }: Props = $props();
  let text = $state(untrack(() => (layout ? yaml(layout) : EXAMPLE)));
  let mistake = $state('');

  function review() {
    try {
      onreview(parse(text) ?? []);
    } catch (error) {
      mistake = problemOf(error).detail;
    }
  }
</script>

<Dialog title="Layout of {name}" {onclose} onsubmit={review}>
  <label class="field">
    <span>Layout</span>
    <textarea
      rows="10"
      required
      spellcheck="false"
      autocapitalize="off"
      bind:value={text}
      oninput={() => (mistake = '')}></textarea>
  </label>
  {#if mistake}<Notice tone="failed" text={mistake} />{/if}
  <p class="muted">
    A list of groups of disks, as YAML. A group has <code>disks</code> and <code>volumes</code>, and may have
    <code>count</code>, <code>raid</code>, <code>lvm</code>, <code>encrypt</code> and <code>keep</code>. A volume
    without a size takes the rest. No disk changes before the next install.
  </p>
  {#if disks.length}
    <dl>
      {#each disks as disk, at (at)}
        <dt class="mono">{disk.name}</dt>
        <dd>
          {binarySize(disk.size_mib ?? 0)}
          {#if disk.description}<span class="muted">· {disk.description}</span>{/if}
        </dd>
      {/each}
    </dl>
  {/if}
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
