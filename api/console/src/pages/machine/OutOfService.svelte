<!-- Who has taken a machine out of service, when and why. -->
<script lang="ts">
  import Ago from '../../parts/Ago.svelte';
  import Notice from '../../parts/Notice.svelte';
  import type { ServiceNote } from '../../site/lifecycle';

  const { title, note }: { title: string; note: ServiceNote } = $props();
</script>

<Notice tone="off">
  <strong>{title}{note.reason ? `: ${note.reason}` : ''}</strong> · set by {note.by}
  <Ago time={note.at} />
</Notice>
