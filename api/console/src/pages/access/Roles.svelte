<script lang="ts">
  import { readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import Loaded from '../../parts/Loaded.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';

  const roles = query(() => () => readAll<Schema['Role']>('/roles'), { on: ['role'] });
</script>

<div class="row">
  <p class="grow muted">Rules only allow. Whatever no rule allows is refused.</p>
  {#if session.offers('write', 'roles.*')}<a class="button" href={to(['objects', 'roles'], { new: 1 })}>
      Add a role
    </a>{/if}
</div>
<Loaded answer={roles}>
  {#snippet children({ items })}
    <Table label="Roles" columns={['Role', 'Allows']}>
      {#each items as it (it.name)}
        <tr>
          <td class="nowrap"><a href={to(['objects', 'roles', it.name])}>{it.name}</a></td>
          <td class="long">
            {#each it.rules ?? [] as { verbs, kinds, selector, names, fields, limit }, at (at)}
              {const only = $derived([
                ...Object.entries(selector ?? {}).map((pair) => pair.join('=')),
                ...(names ?? []),
                ...(fields ?? []),
                ...(limit == null ? [] : [`up to ${limit} machines`]),
              ])}
              <p>
                <strong>{verbs.join(', ')}</strong> on {kinds.join(', ').replace('*', 'everything')}{only.length
                  ? `, only ${only.join(', ')}`
                  : ''}
              </p>
            {/each}
          </td>
        </tr>
      {/each}
    </Table>
  {/snippet}
</Loaded>

<style>
  td {
    vertical-align: baseline;
    padding-block: 0.375rem;
  }
</style>
