// The users of the everyday stories. Each has a rack and a pool of its own, and a role as the guides print it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import { HOME, addUser, api } from '../lab.ts';

export const WORKFLOW = 'roles-ask';

/** The rules of a role in a guide, with the rack, the pool and the OS of this user. */
function rulesOf(guide: string, role: string, user: string): object[] {
  const text = readFileSync(`${import.meta.dirname}/../../../../docs/${guide}`, 'utf8');
  const [, block] = RegExp('```yaml\n(kind: role\nname: ' + role + '\n[^`]*)').exec(text) ?? [];
  assert.ok(block, `${guide} has no role ${role}`);
  const own = block.replaceAll('rack: r1', `rack: ${user}`).replace('[lab]', `[${user}]`);
  return (parseAllDocuments(own.replace('debian-*', 'lab-*'))[0]?.toJS() as { rules: object[] }).rules;
}

export const teamRules = (user: string) => rulesOf('operate/access.md', 'rack-1', user);
export const holderRules = (user: string) => rulesOf('guides/automation/claims.md', 'lab-user', user);

/** A team that does all the work on its rack. */
export const ownerRules = (user: string) => [
  { verbs: ['write', 'install', 'power', 'run'], kinds: ['machines'], selector: { rack: user } },
  { verbs: ['use'], kinds: ['bootenvs', 'workflows'] },
];

/** Adds a user, and a role and a pool with the same name. Returns what asks the API for a status as that user. */
export async function addPerson(name: string, rules?: object[]) {
  await api('POST', '/apply', [
    { kind: 'workflow', name: WORKFLOW, steps: [{ approve: 'Sure?' }] },
    { kind: 'pool', name, release_workflow: WORKFLOW, allow_unerased_disks: true },
    ...(rules ? [{ kind: 'role', name, rules }] : []),
  ]);
  await addUser(name, [rules ? name : 'admin']);
  const { token } = await api<{ token: string }>('POST', `/users/${name}/tokens`, { ttl_secs: 3600, name: 'lab' });
  return async (method: string, path: string, body?: unknown) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json', connection: 'close' };
    return (await fetch(`${HOME}/api/v1${path}`, { method, headers, body: JSON.stringify(body) })).status;
  };
}

let lastMac = 0;

export function addMachine(name: string, rack: string) {
  const macs = [`02:70:65:00:00:${(++lastMac).toString(16).padStart(2, '0')}`];
  return api('POST', '/machines', { name, macs, labels: { rack } });
}
