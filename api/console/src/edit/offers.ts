// What exists, for the fields that name other objects.

import kinds from 'virtual:kinds';
import { readSubnets6 } from '../api/permitted';
import { readAll } from '../api/request';
import { live } from '../site/live.svelte';
import { query } from '../site/query.svelte';
import { session } from '../site/session.svelte';

/** For each kind, the fields at any depth that name objects, and the kind of those. */
const NAMED: Record<string, Record<string, string>> = {
  bootenvs: { template: 'templates', checks: 'templates' },
  expected: { profiles: 'profiles' },
  machines: { profiles: 'profiles', bootenv: 'bootenvs' },
  reservations: { machine: 'machines' },
  rules: { profiles: 'profiles', bootenv: 'bootenvs', workflow: 'workflows' },
  settings: { default_roles: 'roles', unknown_bootenv: 'bootenvs', bootenvs: 'bootenvs' },
  subnets: { bootenvs: 'bootenvs' },
  tasks: { needs: 'params', profile: 'profiles' },
  users: { roles: 'roles' },
  workflows: { task: 'tasks', workflow: 'workflows', install: 'bootenvs', boot: 'bootenvs' },
  zones: { subnets: 'subnets' },
};

/** Rules of roles can name these beside the kinds of objects. */
const OTHER_KINDS = ['leases', 'cluster', 'metrics', 'audit', 'backups'];
/** These need no object. */
const OWN_BOOTENVS = ['local', 'hold'];

/** The names that a field can have. Nothing if it names no objects, or if the user cannot see them. */
export type Offers = (field: string) => string[] | undefined;

async function namesOf(plural: string): Promise<[string, string[]]> {
  const { items } = await readAll<{ name: string }>(`/search/${plural}`, { fields: 'name' });
  const names = items.map((it) => it.name);
  // A zone names the subnets of both families in one list.
  if (plural === 'subnets')
    return [plural, [...new Set([...names, ...(await readSubnets6()).map(({ name }) => name)])]];
  return [plural, plural === 'bootenvs' ? [...new Set([...OWN_BOOTENVS, ...names])] : names];
}

export function offersFor(plural: string): Offers {
  const named = new Map(Object.entries(NAMED[plural] ?? {}));
  const asked = [...new Set(named.values())].filter((it) => it !== 'machines' && session.may('read', it));
  const on = kinds.filter((it) => asked.includes(it.plural)).map((it) => it.one);
  const found = query(() => async () => new Map(await Promise.all(asked.map(namesOf))), {
    on: [...on, 'content', 'subnet6'],
  });
  return (field) => {
    if (plural === 'roles' && field === 'kinds')
      return ['*', ...[...kinds.map((it) => it.plural), ...OTHER_KINDS].sort()];
    const kind = named.get(field);
    return kind === 'machines' ? live.machines?.map((it) => it.name) : found.value?.get(kind ?? '');
  };
}
