<!-- Says, before an OS is added, how it gets its install media. -->
<script lang="ts">
  import { propose } from '../../change/plan.svelte';
  import Command from '../../parts/Command.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import { command } from '../../site/words';
  import { installContent } from './plans';

  const { name, onclose }: { name: string; onclose: () => void } = $props();
</script>

<Dialog title="Add {name}" {onclose} onsubmit={() => propose({ ...installContent(name), after: onclose })}>
  <p>
    <strong>{name} needs install media, which only the command line can download or build.</strong>
    This command adds the OS together with its media:
  </p>
  <Command text={command('media', 'add', name)} />
  <p class="muted">If this OS installs from an ISO and you have it, you can upload it on this page instead.</p>
  {#snippet buttons()}<button>Add without media…</button>{/snippet}
</Dialog>
