<script lang="ts">
  import { path, read, readAll } from '../../api/request';
  import type { Schema } from '../../api/types';
  import { SECRET, propose, single } from '../../change/plan.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Notice from '../../parts/Notice.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { command, withInput } from '../../site/words';

  const may = session.may('read', 'users');
  const own = session.account;
  const users = query(() => may && (() => readAll<Schema['User']>('/users')), { on: ['user', 'provider'] });
  const roles = query(() => session.may('read', 'roles') && (() => read('/roles')), { on: ['role'] });
  let form = $state<{
    isNew: boolean;
    name: string;
    password: string;
    again: string;
    roles: string[];
    isRobot: boolean;
  }>();
  let mistake = $state('');
  const open = (name = '') =>
    ([form, mistake] = [{ isNew: !name, name, password: '', again: '', roles: [], isRobot: false }, '']);

  function review() {
    if (!form) return;
    const { isNew, password, again, roles, isRobot } = $state.snapshot(form);
    const name = form.name.trim();
    mistake = password === again || isRobot ? '' : 'The two passwords differ.';
    const after = () => (form = undefined);
    if (mistake) return;
    if (isNew) {
      const run = single(name, {
        method: 'POST',
        path: '/users',
        body: { name, roles, password: isRobot ? undefined : password },
      });
      const added = command(
        'users',
        'add',
        name,
        '--roles',
        roles.join(),
        ...(isRobot ? ['--robot'] : ['--password-file', '-']),
      );
      const bare = JSON.stringify({ name, roles, password: isRobot ? undefined : SECRET });
      const line = roles.length ? added : withInput(command('users', 'create', '-f', '-'), bare);
      propose({ title: `Create user ${name}`, verb: 'Create', command: line, run, after });
    } else {
      const run = single(name, {
        method: 'PUT',
        path: path`/users/${name}/password`,
        body: { password } satisfies Schema['NewPassword'],
      });
      const danger = `This ends the sessions of \`${name}\`.`;
      propose({
        title: `Set the password of ${name}`,
        verb: 'Set the password',
        command: command('users', 'passwd', name, '--password-file', '-'),
        run,
        after,
        danger,
      });
    }
  }
</script>

<div class="row">
  <p class="grow">
    You are <strong>{own?.user}</strong>, with {own?.roles.length ? `the roles ${own.roles.join(', ')}` : 'no role'}.
  </p>
  {#if !own?.identity && session.isWritable}<button onclick={() => open(own?.user)}>Change my password…</button>{/if}
  {#if session.offers('write', 'users')}<button onclick={() => open()}>Add a user…</button>{/if}
</div>
<Lacking verb="read" kind="users" />
{#if may}
  <Loaded answer={users}>
    {#snippet children({ items })}
      <Table label="Users" columns={['User', 'Roles', 'Signs in', '']}>
        {#each items as it (it.name)}
          <tr>
            <td class="nowrap"><a href={to(['objects', 'users', it.name])}>{it.name}</a></td>
            <td>{(it.roles_from ?? it.roles ?? []).join(', ') || '–'}</td>
            <td class="nowrap"
              >{#if it.disabled}<Status tone="off">Disabled</Status>{:else}{it.identity
                  ? 'By a provider'
                  : it.robot
                    ? 'By tokens only'
                    : 'By password'}{/if}</td
            >
            <td class="number">
              {#if !it.identity && !it.robot && session.offers('write', 'users', it)}
                <button class="quiet" aria-label="Set the password of {it.name}" onclick={() => open(it.name)}
                  >Set password…</button
                >
              {/if}
            </td>
          </tr>
        {/each}
      </Table>
    {/snippet}
  </Loaded>
{/if}

{#if form}
  <Dialog
    title={form.isNew ? 'New user' : `Password of ${form.name}`}
    onclose={() => (form = undefined)}
    onsubmit={review}
  >
    {#if form.isNew}
      <label class="field"
        ><span>Name</span><input bind:value={form.name} required autocomplete="off" autocapitalize="off" /></label
      >
      <div class="row" role="group" aria-label="Roles">
        <strong>Roles</strong>
        {#each roles.value?.items ?? [] as { name } (name)}<label class="choice"
            ><input type="checkbox" value={name} bind:group={form.roles} /> {name}</label
          >{/each}
      </div>
      <label class="choice"
        ><input type="checkbox" bind:checked={form.isRobot} /> A robot: it has no password, and gets in by tokens only</label
      >
    {/if}
    {#if !form.isRobot}
      <label class="field"
        ><span>Password</span><input
          type="password"
          bind:value={form.password}
          required
          autocomplete="new-password"
        /></label
      >
      <label class="field"
        ><span>Once more</span><input
          type="password"
          bind:value={form.again}
          required
          autocomplete="new-password"
        /></label
      >
    {/if}
    {#if mistake}<Notice tone="failed" text={mistake} />{/if}
    {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
  </Dialog>
{/if}

<style>
  [role='group'] {
    gap: 0.25rem 1rem;
  }
</style>
