<script lang="ts">
  import { path, readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { propose, single } from '../../change/plan.svelte';
  import { offersFor } from '../../edit/offers';
  import Ticks from '../../edit/Ticks.svelte';
  import Ago from '../../parts/Ago.svelte';
  import Command from '../../parts/Command.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { session } from '../../site/session.svelte';
  import { command, compareNames } from '../../site/words';

  const PAGE = 1000;
  let most = $state(PAGE);
  const own = $derived(session.account);
  const manages = (name: string) => name === own?.user || session.may('admin', 'users', { name });
  // Tokens have no events.
  const tokens = query(
    () => {
      const limit = most;
      return () => readAll<Schema['TokenInfo']>('/tokens', { limit: PAGE }, limit);
    },
    { on: ['user'], everyMs: 2000, keeps: true },
  );
  const users = query(() => session.may('admin', 'users') && (() => readAll<Schema['User']>('/users')), {
    on: ['user'],
  });
  let form = $state<{ user: string; name: string; days: number; roles: string[] }>();
  const offers = offersFor('users');
  const roles = $derived(offers('roles') ?? own?.roles ?? []);
  let made = $state.raw<Schema['Token']>();
  const isListed = $derived(tokens.value?.items.some((it) => it.id === made?.id));
  let lastListed: string | undefined;

  // A new token that leaves the list was revoked, here or elsewhere.
  $effect(() => {
    if (isListed) lastListed = made?.id;
    else if (tokens.value && made?.id === lastListed) made = undefined;
  });

  function review() {
    if (!form) return;
    const { user, name, days } = form;
    const { roles } = $state.snapshot(form);
    const body = { name, ttl_secs: days * 86400, roles: roles.length ? roles : undefined } satisfies Schema['NewToken'];
    propose({
      title: `Create a token for ${user}`,
      did: () => `Created a token for ${user}`,
      verb: 'Create',
      command: command(
        'tokens',
        'create',
        user,
        `--name=${name}`,
        '--ttl',
        `${days}d`,
        ...(roles.length ? ['--roles', roles.join()] : []),
      ),
      run: single(
        name,
        { method: 'POST', path: path`/users/${user}/tokens`, body },
        (answer) => (made = answer as Schema['Token']),
      ),
      after: () => (form = undefined),
    });
  }

  const revoke = ({ id, user }: Schema['TokenInfo']) =>
    propose({
      title: `Revoke a token of ${user}`,
      did: () => `Revoked a token of ${user}`,
      verb: 'Revoke',
      command: command('tokens', 'revoke', id),
      run: single(id, { method: 'DELETE', path: path`/tokens/${id}` }),
      danger: id === own?.token?.id ? 'This is your own session.' : 'Whoever uses it is refused immediately.',
    });
</script>

<div class="row">
  <p class="grow muted">A token lets a program or a browser in. It works on every node.</p>
  {#if session.isWritable}<button onclick={() => (form = { user: own?.user ?? '', name: '', days: 90, roles: [] })}>
      Create a token…
    </button>{/if}
</div>
{#if made}
  <div class="stack narrow">
    <Notice tone="good" text={`Copy the new token of \`${made.user}\` now. It cannot be shown again.`} />
    <Command text={made.token} label="The new token" />
  </div>
{/if}
<Loaded answer={tokens}>
  {#snippet children({ items, isWhole })}
    <Table
      label="Tokens"
      columns={['User', 'For', 'Roles', 'Last used', 'Expires', 'Id', '']}
      wide={['Roles', 'Last used', 'Id']}
    >
      {#each items.toSorted((one, other) => compareNames(one.user, other.user) || one.expires_at.localeCompare(other.expires_at)) as it (it.id)}
        <tr>
          <td class="nowrap">{it.user}</td>
          <td class="nowrap">
            {it.name ?? (it.id === own?.token?.id ? 'This session' : it.session ? 'A session' : '–')}
          </td>
          <td class="nowrap wide">{it.roles?.join(', ') ?? 'Those of the user'}</td>
          <td class="wide">
            {#if it.last_used_at}<Ago time={it.last_used_at} />{:else}Never{/if}
          </td>
          <td><Ago time={it.expires_at} /></td>
          <td class="mono muted wide">{it.id}</td>
          <td class="number">
            {#if session.isWritable && manages(it.user)}
              <button class="quiet" aria-label="Revoke {it.name ?? it.id}" onclick={() => revoke(it)}>Revoke…</button>
            {/if}
          </td>
        </tr>
      {/each}
    </Table>
    {#if !isWhole}<p><button onclick={() => (most += PAGE)}>Show more</button></p>{/if}
  {/snippet}
</Loaded>

{#if form}
  <Dialog title="New token" onclose={() => (form = undefined)} onsubmit={review}>
    {#if users.value}
      <label class="field">
        <span>User</span>
        <select required bind:value={form.user}>
          {#each users.value.items.filter((it) => manages(it.name)) as { name } (name)}<option>{name}</option>{/each}
        </select>
      </label>
    {/if}
    <label class="field">
      <span>What it is for</span><input bind:value={form.name} required placeholder="pipeline" />
    </label>
    <label class="field">
      <span>Days</span><input type="number" min="1" max="3650" bind:value={form.days} required />
    </label>
    {#if roles.length}
      <div role="group" aria-label="Only these roles">
        <strong>Only these roles</strong> <span class="muted">If none is ticked: all roles of the user.</span>
        <Ticks offered={roles} chosen={form.roles} onchange={(chosen) => form && (form.roles = chosen)} />
      </div>
    {/if}
    {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
  </Dialog>
{/if}
