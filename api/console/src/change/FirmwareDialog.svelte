<!-- Asks for the image, the component and the version of a firmware update. -->
<script lang="ts">
  import Dialog from '../parts/Dialog.svelte';
  import { updateFirmware } from './firmware';
  import { propose } from './plan.svelte';

  const { name, onclose }: { name: string; onclose: () => void } = $props();
  const update = $state({ artifact: '', component: 'bios', version: '' });
</script>

<Dialog
  title="Update firmware"
  {onclose}
  onsubmit={() => propose({ ...updateFirmware(name, { ...update }), after: onclose })}
>
  <label>Artifact with the image <input required placeholder="firmware/bios.bin" bind:value={update.artifact} /></label>
  <label>Component <input required bind:value={update.component} /></label>
  <label>Version that the BMC reports afterwards <input required bind:value={update.version} /></label>
  {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
</Dialog>
