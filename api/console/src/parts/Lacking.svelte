<!-- Says whose permission is missing, if it is. -->
<script lang="ts">
  import { ALL, type Thing, type Verb } from '../site/permissions';
  import { session } from '../site/session.svelte';

  const { verb, kind, thing }: { verb: Verb; kind: string; thing?: Thing } = $props();
  const EFFECTS: Partial<Record<Verb, string>> = { read: 'Not shown', console: 'Not shown', render: 'Not rendered' };
  const what = $derived.by(() => {
    if (thing && session.may(verb, kind)) return thing === ALL ? `all ${kind}` : thing.name;
    return kind.replace(/(.*)\.\*/, 'whole $1');
  });
</script>

{#if !session.may(verb, kind, thing)}
  <p class="muted">
    {EFFECTS[verb] ?? 'Read-only'}: user
    <code>{session.account?.user}</code>
    does not have the permission
    <code>{verb}</code> on {what}.
  </p>
{/if}
