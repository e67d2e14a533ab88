// The plans for objects of any kind.

import schemas from 'virtual:schemas';
import { isMap } from '../api/fields';
import { toJson } from '../api/json';
import { path } from '../api/request';
import type { Fields, Kind } from '../api/types';
import { withoutEmpty } from '../change/lines';
import { replacing } from '../change/machines';
import { single, type Plan, type Run } from '../change/plan.svelte';
import { command, count, line, withInput } from '../site/words';
import { masked, maskedAs } from './secrets';
import { nounOf } from './words';
import { yaml } from './yaml';

const USUAL: Record<string, string[]> = {
  bootenvs: ['kernel', 'initrds', 'kernel_args', 'files'],
  drivers: ['url', 'user', 'secret'],
  expected: ['labels', 'profiles'],
  machines: ['bootenv', 'labels', 'profiles', 'params'],
  media: ['files'],
  params: ['secure', 'schema', 'default'],
  profiles: ['params'],
  reservations: ['machine', 'mac'],
  roles: ['rules'],
  rules: ['match', 'machine_name', 'bootenv', 'labels', 'profiles'],
  subnets: ['mode', 'pools', 'routers', 'dns_servers'],
  subnets6: ['mode', 'dns_servers'],
  users: ['roles'],
  webhooks: ['secret'],
  zones: ['subnets', 'records'],
};

/** The fields that most objects of a kind have. A form shows them after the required ones, and folds the others away. */
export const usualFields = (plural: string) => [...(USUAL[plural] ?? []), 'description'];

/** How a form tries its plan. */
export const DRY: Run = { isDry: true, force: false };

/** The fields that people write, in the order of a form. */
export function fieldNames({ plural, key }: Kind): string[] {
  const { properties = {}, required = [] } = schemas[plural] ?? {};
  const all = new Set([key, ...required, ...usualFields(plural), ...Object.keys(properties)]);
  return [...all].filter((it) => it in properties && it !== 'kind' && it !== 'revision');
}

/** What people have written of a stored object. */
export function written(kind: Kind, object: Fields): Fields {
  const { properties = {} } = schemas[kind.plural] ?? {};
  const names = fieldNames(kind).filter((it) => JSON.stringify(object[it]) !== JSON.stringify(properties[it]?.default));
  return withoutEmpty(Object.fromEntries(names.map((it) => [it, object[it]]))) as Fields;
}

/** These kinds have commands of their own in place of `create` and `patch`. */
const APPLIED = ['media', 'content', 'artifacts'];

/** The short command for a machine that has only a name and a MAC. */
function addCommand({ plural }: Kind, object: Fields): string | undefined {
  const { name, macs, ...others } = withoutEmpty(object) as Fields;
  const isPlain = plural === 'machines' && Array.isArray(macs) && macs.length === 1 && !Object.keys(others).length;
  return isPlain ? command('machines', 'add', line(name), '--mac', line(macs[0])) : undefined;
}

/** Null for a whole map would also remove the entries that this user has not seen. */
function patchOf(kind: Kind, before: Fields, object: Fields): Fields {
  const { properties = {} } = schemas[kind.plural] ?? {};
  const maps = Object.keys(before).filter((it) => isMap(before[it]) && properties[it]?.additionalProperties);
  return replacing(before, { ...Object.fromEntries(maps.map((it) => [it, {}])), ...object }) as Fields;
}

/**
 * Creates an object, or changes the version `before` unless somebody has changed it since.
 * `shown` is the object without its secrets, for the command line.
 */
export function save(kind: Kind, object: Fields, before?: Fields, shown = masked(object, schemas[kind.plural])): Plan {
  const key = line((before ?? object)[kind.key]);
  const applying =
    APPLIED.includes(kind.plural) &&
    withInput(command('apply', '-f', '-'), yaml({ kind: kind.one, ...(shown as Fields) }));
  if (!before) {
    const text =
      applying || addCommand(kind, object) || withInput(command(kind.plural, 'create', '-f', '-'), yaml(shown));
    const run = single(key, { method: 'POST', path: `/${kind.plural}`, body: object });
    return {
      title: `Create ${nounOf(kind.one)} ${key}`,
      did: () => `Created ${nounOf(kind.one)} ${key}`,
      verb: 'Create',
      command: text,
      run,
      takesForce: true,
    };
  }
  const patch = patchOf(kind, written(kind, before), object);
  const run = single(key, {
    method: 'PATCH',
    path: `/${kind.plural}` + path`/${key}`,
    body: { ...patch, revision: before.revision },
  });
  const text = applying || command(kind.plural, 'patch', key, '-p', toJson(maskedAs(patch, shown)));
  return {
    title: `Change ${nounOf(kind.one)} ${key}`,
    did: () => `Saved ${nounOf(kind.one)} ${key}`,
    verb: 'Save',
    command: text,
    run,
    takesForce: true,
  };
}

/** Creates objects of several kinds: all of them, or none. */
export function createAll(title: string, objects: Fields[]): Plan {
  const text = withInput(command('apply', '-f', '-'), objects.map(yaml).join('---\n'));
  const apply = single(title, { method: 'POST', path: '/apply', body: objects });
  const run: Plan['run'] = async (how) => {
    // Applying would overwrite what exists.
    const tried = await apply({ ...how, isDry: true });
    const taken = tried.changes.find((it) => it.result !== 'created');
    if (taken) throw new Error(`The ${taken.kind} \`${taken.key}\` exists already. Choose another name.`);
    return how.isDry ? tried : apply(how);
  };
  return {
    title,
    did: () => `Created ${count(objects.length, 'object')}`,
    verb: 'Create',
    command: text,
    run,
    takesForce: true,
  };
}

export const remove = ({ one, plural }: Kind, key: string): Plan => ({
  title: `Delete ${nounOf(one)} ${key}`,
  did: () => `Deleted ${nounOf(one)} ${key}`,
  verb: 'Delete',
  command: command(plural, plural === 'content' ? 'remove' : 'delete', key),
  run: single(key, { method: 'DELETE', path: `/${plural}` + path`/${key}` }),
  danger: `Its page or \`${command('undelete', one, key)}\` can bring it back, but ${one === 'machine' ? 'its secrets only for a grace period' : 'without its secrets'}.`,
  takesForce: true,
});

export const undelete = ({ one, plural }: Kind, key: string, withSecrets = false): Plan => ({
  title: `Bring back ${nounOf(one)} ${key}`,
  did: () => `Brought back ${nounOf(one)} ${key}`,
  verb: 'Bring back',
  command: command('undelete', one, key, ...(withSecrets ? ['--with-secrets'] : [])),
  run: single(key, {
    method: 'POST',
    path: `/undelete/${plural}` + path`/${key}`,
    body: withSecrets ? { with_secrets: true } : {},
  }),
  takesForce: true,
});

export const revert = ({ one, plural }: Kind, key: string, to: number): Plan => ({
  title: `Revert ${nounOf(one)} ${key}`,
  did: () => `Reverted ${nounOf(one)} ${key}`,
  verb: 'Revert',
  command: command('revert', one, key, '--to', String(to)),
  run: single(key, { method: 'POST', path: `/revert/${plural}` + path`/${key}`, body: { to } }),
  takesForce: true,
});
