<!-- Points to the expected machines, which people look for among the others after an import. -->
<script lang="ts">
  import { readAll } from '../../api/request';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { count, number } from '../../site/words';

  const COUNTED_MAX = 100;
  const readSome = () => readAll('/expected', { limit: COUNTED_MAX }, COUNTED_MAX);
  const expected = query(() => session.may('read', 'expected') && readSome, { on: ['expected'], restMs: 1000 });
</script>

{#if expected.value?.items.length}
  {const { items, isWhole } = $derived(expected.value)}
  <p class="muted">
    Not listed here until discovery finds their MACs:
    <a href={to(['objects', 'expected'])}>
      {isWhole ? count(items.length, 'expected machine') : `more than ${number(COUNTED_MAX)} expected machines`}
    </a>
  </p>
{/if}
