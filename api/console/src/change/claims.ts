// The plans that put machines into pools, claim them, and give them back.

import { call } from '../api/request';
import type { Schema } from '../api/types';
import type { Pooled } from '../site/claims';
import { command, count, groupBy, some } from '../site/words';
import { UNSAVED, whom } from './machines';
import { as, erasing, nothing, type Effect, type Outcome, type Plan, type Run } from './plan.svelte';

const ERASES = 'It erases the OS disk, and the disks of a storage layout that are not kept.';
const USUAL_RELEASE = 'The usual one erases all disks, and that cannot be undone.';
const AT_EXPIRY = 'Its machines are then released and erased. An alert comes first.';
const AFTER_FAILURE = 'Nobody can claim a machine until its release has succeeded.';

const post = <T>(path: string, body: object, how: Run) => call<T>(as({ method: 'POST', path, body }, how));
const namesOf = (items: Pooled[]) => items.map((it) => it.machine);
const failedOf = (items: Pooled[]) => items.filter(({ phase }) => phase === 'release_failed');
const releaseFailed = (failed: string[]) => `release of ${whom(failed)} has failed`;
const butFailed = (failed: string[] = []) => (failed.length ? `; the ${releaseFailed(failed)}` : '');

/** One write for all machines or none. `items` are the machines as they are afterwards. */
async function changePool(path: string, body: Schema['Offer'] | Schema['Withdrawal'], how: Run) {
  const answer = await post<Schema['PooledMachinePage']>(path, body, how);
  const warnings = [...(answer.warnings ?? []), ...(answer.release_problems ?? [])];
  const done = new Set(namesOf(answer.items));
  const unchanged = body.machines.filter((it) => !done.has(it));
  const failed = namesOf(failedOf(answer.items));
  const outcome = { ...nothing(), warnings, done: [...done], unchanged, failed, effects: answer.plan };
  return { outcome, items: answer.items };
}

/** Says which releases begin, and which fail at once. */
function aboutReleases(items: Pooled[]): string | undefined {
  const failed = namesOf(failedOf(items));
  const begun = namesOf(items.filter(({ phase }) => phase === 'releasing'));
  const sentences = [
    begun.length && `The workflow of the pool begins for ${some(begun)}. ${USUAL_RELEASE}`,
    failed.length && `The release of ${some(failed)} fails at once, and erases nothing. ${AFTER_FAILURE}`,
  ];
  return sentences.filter(Boolean).join('\n') || undefined;
}

export function offer(machines: string[], pool: string): Plan {
  const words = ['machines', 'offer', ...machines, '--pool', pool];
  async function run(how: Run) {
    const { outcome, items } = await changePool('/pooled/offer', { pool, machines }, how);
    const released = new Set(outcome.effects?.map(({ machine }) => machine));
    const notes = [
      `Whoever may claim from \`${pool}\` can get ${some(outcome.done)}.`,
      'A machine that comes into the pool loses its own SSH keys, user data and disk passphrase.',
    ];
    if (released.size) notes.push(`The pool releases ${some([...released])} first.`);
    return { ...outcome, notes, danger: aboutReleases(items.filter(({ machine }) => released.has(machine))) };
  }
  return {
    title: `Offer ${whom(machines)} in pool ${pool}`,
    did: (done, failed) => `Offered ${whom(done)} in pool ${pool}${butFailed(failed)}`,
    verb: 'Offer',
    command: command(...words),
    run: erasing(run, () => command(...words, '--reinstall')),
  };
}

export const withdraw = (machines: string[]): Plan => ({
  title: `Withdraw ${whom(machines)}`,
  did: (done) => `Withdrew ${whom(done)}`,
  verb: 'Withdraw',
  command: command('machines', 'withdraw', ...machines),
  async run(how) {
    const { outcome } = await changePool('/pooled/withdraw', { machines }, how);
    // A release that has failed earlier is no failure of this.
    return { ...outcome, failed: [], notes: [`Nobody can claim ${some(outcome.done)} any more.`] };
  },
});

export const HOUR_SECS = 3600;
const ttlFlag = (secs: number) => `${secs / HOUR_SECS}h`;

/** Each warning says what a user loses: time, or the claim. So it must be the same at the write. */
async function changeClaim(path: string, body: Schema['ClaimExtension'] | Schema['ClaimTransfer'], how: Run) {
  const { items, warnings = [] } = await post<Schema['PooledMachinePage']>(path, body, how);
  const done = namesOf(items);
  const notes = [`\`${body.holder}\` then holds ${some(done)}, for user \`${items[0]?.user}\`.`];
  return { ...nothing(), warnings, hurts: warnings, basis: warnings, done, notes };
}

/** Without `ttlSecs`, the claim no longer expires. */
export function extend(pool: string, holder: string, ttlSecs?: number): Plan {
  const flags = ttlSecs ? ['--ttl', ttlFlag(ttlSecs)] : ['--never'];
  const words = ['machines', 'extend', '--pool', pool, '--holder', holder, ...flags];
  const ends = ttlSecs ? `expires in ${count(ttlSecs / HOUR_SECS, 'hour')}` : 'never expires';
  // The review warns of an earlier end, and the write is held to that.
  const body = { pool, holder, ttl_secs: ttlSecs, never: !ttlSecs, shorten: Boolean(ttlSecs) };
  return {
    title: `Extend the claim of ${holder}`,
    did: () => `The claim of ${holder} ${ends}`,
    verb: 'Extend',
    command: command(...words),
    async run(how) {
      const outcome = await changeClaim('/claims/extend', body, how);
      const notes = [...outcome.notes, `The claim ${ends}.${ttlSecs ? ` ${AT_EXPIRY}` : ''}`];
      return { ...outcome, notes, command: outcome.warnings.length ? command(...words, '--shorten') : undefined };
    },
  };
}

export function transfer(holder: string, user: string, keys: string[]): Plan {
  const flags = keys.length ? ['--ssh-key-file', 'keys.pub'] : [];
  return {
    title: `Transfer the claims of ${holder} to ${user}`,
    did: (done) => `Transferred ${whom(done)} to ${user}`,
    verb: 'Transfer',
    command: command('machines', 'transfer', '--holder', holder, '--to', user, ...flags),
    run: (how) => changeClaim('/claims/transfer', { holder, user, ssh_keys: keys }, how),
    danger: `A transfer erases nothing. ${user} gets what is on the disks now, and may destroy it.`,
  };
}

function claimCommand(words: string[], body: Schema['NewClaim']): string {
  const flags = {
    '--count': (body.count ?? 1) > 1 && String(body.count),
    '--where': body.where,
    '--spread': body.spread,
    '--bootenv': body.bootenv,
    '--ttl': body.ttl_secs ? ttlFlag(body.ttl_secs) : undefined,
    '--ssh-key-file': Boolean(body.ssh_keys?.length) && 'keys.pub',
    '--user-data-file': body.user_data && 'user-data',
  };
  const given = Object.entries(flags).flatMap(([flag, value]) => (value ? [flag, value] : []));
  const power = body.power ? ['--power'] : [];
  return command('machines', ...words, '--pool', body.pool, '--holder', body.holder, ...given, ...power);
}

export const claim = (body: Schema['NewClaim']): Plan => ({
  title: `Claim ${count(body.count ?? 1, 'machine')} for ${body.holder}`,
  did: (done) => `Claimed ${whom(done)} for ${body.holder}`,
  verb: 'Claim',
  command: claimCommand(['claim'], body),
  takesForce: true,
  run: erasing(async (how) => {
    const { machines, plan, warnings } = await post<Schema['Claim']>('/claims', body, how);
    const done = machines.map((it) => it.name);
    const notes = [`\`${body.holder}\` would get ${some(done)}.`];
    return { ...nothing(), done, effects: plan, notes, warnings: warnings ?? [] };
  }),
  danger: body.bootenv
    ? `The install of ${body.bootenv} erases the disks that it uses on each new machine.`
    : undefined,
});

export const rebuild = (body: Schema['Rebuild'] & { pool: string; machines: string[] }): Plan => ({
  title: `Rebuild ${whom(body.machines)} for ${body.holder}`,
  did: (done) => `Requested the rebuild of ${whom(done)}`,
  verb: 'Rebuild',
  command: claimCommand(['rebuild', ...body.machines], body),
  takesForce: true,
  run: erasing(async (how) => {
    const { user, plan, warnings = [] } = await post<Schema['Claim']>('/claims/rebuild', body, how);
    const notes = [`The user of the claim is \`${user}\`.`];
    return { ...nothing(), done: body.machines, effects: plan, notes, warnings };
  }),
  danger: body.power
    ? `The install begins now. ${ERASES} ${UNSAVED}`
    : `The install begins at the next network boot. ${ERASES}`,
});

/** The plan of a node says what the workflow would erase, also if it cannot begin. */
function withFailures(outcome: Outcome, failed: Pooled[]): Outcome {
  const names = new Set(namesOf(failed));
  const kept = { effect: 'keeps_disks', detail: 'its release cannot begin', erases: [] } satisfies Partial<Effect>;
  return {
    ...outcome,
    effects: outcome.effects?.map((planned) => (names.has(planned.machine) ? { ...planned, ...kept } : planned)),
    warnings: [...outcome.warnings, ...failed.flatMap(({ why }) => why ?? [])],
  };
}

export function release(machines: string[]): Plan {
  return {
    title: `Release ${whom(machines)}`,
    did(done, failed = []) {
      const begun = done.filter((name) => !failed.includes(name));
      return begun.length ? `Began the release of ${whom(begun)}${butFailed(failed)}` : `The ${releaseFailed(failed)}`;
    },
    verb: 'Release',
    command: command('machines', 'release', ...machines),
    run: erasing(async (how) => {
      const { outcome, items } = await changePool('/claims/release', { machines }, how);
      const holders = groupBy(items, (it) => it.holder ?? '').filter(([holder]) => holder);
      const notes = holders.map(([holder, own]) => `\`${holder}\` gives back ${some(namesOf(own))}.`);
      return { ...withFailures(outcome, failedOf(items)), notes, danger: aboutReleases(items) };
    }),
  };
}
