<script lang="ts">
  import { path, readAll } from '../../api/request';
  import type { Fields, Schema } from '../../api/types';
  import { propose, single, type Plan } from '../../change/plan.svelte';
  import { SECRET } from '../../edit/secrets';
  import Entry from '../../edit/Entry.svelte';
  import { findFaults, type Fault } from '../../edit/faults';
  import Mistakes from '../../edit/Mistakes.svelte';
  import { DRY } from '../../edit/objects';
  import { offersFor } from '../../edit/offers';
  import Ticks from '../../edit/Ticks.svelte';
  import Dialog from '../../parts/Dialog.svelte';
  import Lacking from '../../parts/Lacking.svelte';
  import Loaded from '../../parts/Loaded.svelte';
  import Status from '../../parts/Status.svelte';
  import Table from '../../parts/Table.svelte';
  import { query } from '../../site/query.svelte';
  import { to } from '../../site/route.svelte';
  import { session } from '../../site/session.svelte';
  import { command, withInput } from '../../site/words';

  const may = $derived(session.may('read', 'users'));
  const own = $derived(session.account);
  const users = query(() => may && (() => readAll<Schema['User']>('/users')), { on: ['user', 'provider'] });
  const offers = offersFor('users');
  let form = $state<{
    isNew: boolean;
    name: string;
    password: string;
    again: string;
    roles: string[];
    isRobot: boolean;
  }>();
  let faults = $state.raw<Fault[]>([]);
  const open = (name = '') =>
    ([form, faults] = [{ isNew: !name, name, password: '', again: '', roles: [], isRobot: false }, []]);

  function creating(user: Fields): Plan {
    const { name = '', roles = [], password } = user as { name?: string; roles?: string[]; password?: string };
    const isRobot = password === undefined;
    const added = command(
      'users',
      'add',
      name,
      '--roles',
      roles.join(),
      ...(isRobot ? ['--robot'] : ['--password-file', '-']),
    );
    const bare = JSON.stringify({ name, roles, password: isRobot ? undefined : SECRET });
    return {
      title: `Create user ${name}`,
      did: () => `Created user ${name}`,
      verb: 'Create',
      command: roles.length ? added : withInput(command('users', 'create', '-f', '-'), bare),
      run: single(name, { method: 'POST', path: '/users', body: user }),
    };
  }

  const settingPassword = (name: string, body: Fields): Plan => ({
    title: `Set the password of ${name}`,
    did: () => `Changed the password of ${name}`,
    verb: 'Set the password',
    command: command('users', 'passwd', name, '--password-file', '-'),
    run: single(name, { method: 'PUT', path: path`/users/${name}/password`, body }),
    danger: name === own?.user ? 'This ends your other sessions.' : `This ends the sessions of \`${name}\`.`,
  });

  async function review() {
    if (!form) return;
    const { isNew, password, again, roles, isRobot } = $state.snapshot(form);
    const name = form.name.trim();
    const typed = isNew ? { name, roles, password: isRobot ? undefined : password } : { password };
    const planOf = (fields: Fields) => (isNew ? creating(fields) : settingPassword(name, fields));
    const differ = password === again || isRobot ? [] : [{ path: 'again', text: 'The two passwords differ.' }];
    faults = await findFaults(typed, (tried) => planOf(tried).run(DRY), differ);
    if (form && !faults.length) propose({ ...planOf(typed), after: () => (form = undefined) });
  }
</script>

<div class="row">
  <p class="who">
    You are <strong>{own?.user}</strong>. Your roles: {own?.roles.join(', ') || 'none'}.
  </p>
  {#if !own?.identity && session.isWritable}<button onclick={() => open(own?.user)}>Change my password…</button>{/if}
  {#if session.offers('write', 'users.*')}<button onclick={() => open()}>Add a user…</button>{/if}
</div>
<Lacking verb="read" kind="users" />
{#if may}
  <Loaded answer={users}>
    {#snippet children({ items })}
      <Table label="Users" columns={['User', 'Roles', 'Signs in', '']} wide={['Signs in']}>
        {#each items as it (it.name)}
          <tr>
            <td class="nowrap">
              <a href={to(['objects', 'users', it.name])}>{it.name}</a>
              {#if it.disabled}<Status tone="off">Disabled</Status>{/if}
            </td>
            <td>{(it.roles_from ?? it.roles ?? []).join(', ') || '–'}</td>
            <td class="nowrap wide">{it.identity ? 'By SSO' : it.robot ? 'By tokens only' : 'By password'}</td>
            <td class="number">
              {#if !it.identity && session.offers('write', 'users', it)}
                <a
                  class="button quiet"
                  aria-label="Change the roles of {it.name}"
                  href={to(['objects', 'users', it.name])}
                >
                  Change the roles
                </a>
              {/if}
              {#if !it.identity && !it.robot && session.offers('write', 'users', it)}
                <button class="quiet" aria-label="Set password of {it.name}" onclick={() => open(it.name)}>
                  Set password…
                </button>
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
      <Entry label="Name" path="name" bind:text={form.name} {faults} />
      <div role="group" aria-label="Roles">
        <strong>Roles</strong>
        <Ticks offered={offers('roles') ?? []} chosen={form.roles} onchange={(roles) => form && (form.roles = roles)} />
      </div>
      <label class="choice">
        <input type="checkbox" bind:checked={form.isRobot} /> A service account: it has no password, and uses only tokens
      </label>
    {/if}
    {#if !form.isRobot}
      <Entry label="Password" path="password" bind:text={form.password} {faults} isSecret />
      <Entry label="Confirm password" path="again" bind:text={form.again} {faults} isSecret />
    {/if}
    <Mistakes {faults} fields={['name', 'password', 'again'].map((path) => ({ path }))} />
    {#snippet buttons()}<button class="primary">Review…</button>{/snippet}
  </Dialog>
{/if}

<style>
  .who {
    flex: 1 1 16rem;
  }
  td.number {
    white-space: normal;
  }
</style>
