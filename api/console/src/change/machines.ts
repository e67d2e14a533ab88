// The plans for one machine or many.

import { isMap } from '../api/fields';
import { path, read } from '../api/request';
import type { Fields, Schema } from '../api/types';
import { readChosen } from '../site/chosen';
import { command, count, groupBy, line } from '../site/words';
import { addTo, bulk, each, erasing, single, type Plan, type Run } from './plan.svelte';
import { withProfile } from './profiles';

export const SWITCHES = {
  on: { verb: 'Power on', noun: 'power-on', about: '' },
  off: { verb: 'Power off', noun: 'power-off', about: 'immediately, without a shutdown' },
  cycle: { verb: 'Power cycle', noun: 'power cycle', about: 'off, and on again' },
  reset: { verb: 'Reset', noun: 'reset', about: 'as its reset button does' },
  shutdown: { verb: 'Shut down', noun: 'shutdown', about: 'asks the OS, and never cuts the power' },
};

export type Switch = keyof typeof SWITCHES;

export const UNSAVED = 'A machine that is running stops immediately, without a shutdown.';

export const whom = (names: string[]) => (names.length === 1 ? (names[0] ?? '') : count(names.length, 'machine'));

/** A condition has at most 16 KiB, so many machines take several commands. */
function selecting(verb: string, names: string[], ...words: string[]): string {
  const start = ['machines', ...verb.split(' ')];
  if (names.length === 1) return command(...start, ...names, ...words);
  const lines = [];
  // A question would take the next line for its answer.
  if (names.length > 200 && !words.includes('--yes')) words.push('--yes');
  for (let at = 0; at < names.length; at += 200) {
    lines.push(command(...start, '--where', `name in (${names.slice(at, at + 200).join(', ')})`, ...words));
  }
  return lines.join('\n');
}

const oneByOne = (verb: string, names: string[], ...words: string[]) =>
  names.map((it) => command('machines', ...verb.split(' '), it, ...words)).join('\n');

/** The requests of one plan have the same batch, so that they share its limit. */
const paced = (atOnce: number) => ({ at_once: atOnce, batch: crypto.randomUUID() });

const pace = (names: string[], atOnce: number) => (names.length > 1 ? ['--at-once', String(atOnce)] : []);

interface InstallOptions {
  bootenv: string;
  /** Also on the machines that have this OS already. */
  reinstall: boolean;
  /** With it, BMCs boot the machines from the network, so many at a time. */
  atOnce?: number;
  byMedia?: boolean;
}

/**
 * With the consent to erase, nodes would also install the machines that have this OS already. So a first dry run goes
 * without it, and only the machines that it refuses for their data are tried with it.
 */
function keepingSameOs(run: Plan['run']): Plan['run'] {
  return async (how) => {
    if (!how.isDry) return run(how);
    const first = await run({ ...how, canErase: false });
    const withData = new Set(first.refused.filter(({ code }) => code === 'data_loss').map(({ key }) => key));
    const second = await run({ ...how, only: withData });
    return addTo({ ...first, refused: first.refused.filter(({ key }) => !withData.has(key)) }, second);
  };
}

export function install(names: string[], { bootenv, reinstall, atOnce, byMedia }: InstallOptions): Plan {
  const commandFor = (machines: string[], ...flags: string[]) => {
    const power = atOnce ? [byMedia ? '--virtual-media' : '--power', ...pace(machines, atOnce)] : [];
    return selecting('install', machines, '--bootenv', bootenv, ...power, ...flags);
  };
  const run = bulk('install', names, {
    bootenv,
    ...(atOnce && { power: true, ...(byMedia && { virtual_media: true }), ...paced(atOnce) }),
  });
  return {
    title: `Install ${bootenv} on ${whom(names)}`,
    did: (done) => `Requested the install of ${bootenv} on ${whom(done)}`,
    verb: 'Install',
    command: commandFor(names),
    // With `--reinstall`, the command must not name a machine that is skipped for its OS.
    run: erasing(reinstall ? run : keepingSameOs(run), (machines) => commandFor(machines, '--reinstall')),
    danger: atOnce
      ? `The install begins now, and erases the disks that it uses. ${UNSAVED}`
      : 'The install begins at the next network boot, and erases the disks that it uses.',
  };
}

export const cancel = (names: string[]): Plan => ({
  title: `Cancel the install of ${whom(names)}`,
  did: (done) => `Cancelled the install of ${whom(done)}`,
  verb: 'Cancel the install',
  verbForSeveral: 'Cancel for',
  command: oneByOne('cancel', names),
  run: each(names, (name) => ({ method: 'DELETE', path: path`/machines/${name}/install` })),
  danger:
    'An installer that runs already goes on. At its next start the machine boots from its disk, whatever is on it.',
});

export const power = (names: string[], action: Switch, atOnce: number): Plan => ({
  title: `${SWITCHES[action].verb} ${whom(names)}`,
  did: (done) => `Requested a ${SWITCHES[action].noun} of ${whom(done)}`,
  verb: SWITCHES[action].verb,
  command: selecting(`power ${action}`, names, ...pace(names, atOnce)),
  run: bulk('power', names, { action, ...paced(atOnce) }),
  danger: action === 'on' ? undefined : action === 'shutdown' ? 'Everything that runs on it stops.' : UNSAVED,
});

export const cancelPower = (names: string[]): Plan => ({
  title: `Cancel the power action of ${whom(names)}`,
  did: (done) => `Cancelled the power action of ${whom(done)}`,
  verb: 'Cancel the action',
  verbForSeveral: 'Cancel for',
  command: oneByOne('power cancel', names),
  run: each(names, (name) => ({ method: 'DELETE', path: path`/machines/${name}/power` })),
  doubts: ['What was sent already stays done. A machine that is being power cycled may stay off.'],
});

export const label = (names: string[], labels: Schema['LabelChanges']): Plan => ({
  title: `Label ${whom(names)}`,
  did: (done) => `Labelled ${whom(done)}`,
  verb: 'Label',
  command: selecting(
    'label',
    names,
    ...Object.entries(labels).map(([name, value]) => (value === null ? `${name}-` : `${name}=${value}`)),
  ),
  run: bulk('label', names, { labels }),
});

const because = (reason: string) => (reason ? [`--reason=${reason}`] : []);

export const lock = (names: string[], reason: string): Plan => ({
  title: `Lock ${whom(names)}`,
  did: (done) => `Locked ${whom(done)}`,
  verb: 'Lock',
  command: oneByOne('lock', names, ...because(reason)),
  run: each(names, (name) => ({
    method: 'PUT',
    path: path`/machines/${name}/lock`,
    body: { reason } satisfies Schema['NewLock'],
  })),
});

export const unlock = (names: string[]): Plan => ({
  title: `Unlock ${whom(names)}`,
  did: (done) => `Unlocked ${whom(done)}`,
  verb: 'Unlock',
  command: oneByOne('unlock', names),
  run: each(names, (name) => ({ method: 'DELETE', path: path`/machines/${name}/lock` })),
});

export const startMaintenance = (names: string[], reason: string): Plan => ({
  title: `Start the maintenance of ${whom(names)}`,
  did: (done) => `Started the maintenance of ${whom(done)}`,
  verb: 'Start maintenance',
  verbForSeveral: 'Start for',
  command: selecting('maintenance start', names, ...because(reason)),
  run: bulk('maintenance', names, { reason }),
});

export const endMaintenance = (names: string[]): Plan => ({
  title: `End the maintenance of ${whom(names)}`,
  did: (done) => `Ended the maintenance of ${whom(done)}`,
  verb: 'End maintenance',
  verbForSeveral: 'End for',
  command: selecting('maintenance end', names),
  run: bulk('maintenance', names, { end: true }),
});

export const retire = (names: string[], reason: string): Plan => ({
  title: `Retire ${whom(names)}`,
  did: (done) => `Retired ${whom(done)}`,
  verb: 'Retire',
  command: selecting('retire', names, ...because(reason)),
  run: bulk('retire', names, { reason }),
});

export const undoRetirement = (names: string[]): Plan => ({
  title: `Undo the retirement of ${whom(names)}`,
  did: (done) => `Undid the retirement of ${whom(done)}`,
  verb: 'Undo retirement',
  verbForSeveral: 'Undo for',
  command: selecting('retire', names, '--undo'),
  run: bulk('retire', names, { undo: true }),
});

export const remove = (names: string[]): Plan => ({
  title: `Delete ${whom(names)}`,
  did: (done) => `Deleted ${whom(done)}`,
  verb: 'Delete',
  command: selecting('delete', names),
  run: bulk('delete', names, {}),
  danger: 'The secrets of a deleted machine are kept for a grace period at most. Its disks stay as they are.',
});

/** One field of these machines, without what they inherit. */
export const readOwn = (names: string[], field: 'params' | 'profiles') => readChosen<Schema['Machine']>(names, [field]);

/** Gives a profile or takes it away. A patch replaces the whole list, so each run reads the present ones. */
export function profiled(names: string[], profile: string, isGiven: boolean): Plan {
  async function run(how: Run) {
    const stored = new Map((await readOwn(names, 'profiles')).map(({ name, profiles }) => [name, profiles]));
    const patchOf = (name: string) => ({ profiles: withProfile(stored.get(name) ?? [], profile, isGiven) });
    const patchAll = each(names, (name) => ({ method: 'PATCH', path: path`/machines/${name}`, body: patchOf(name) }));
    const alike = groupBy(names, (name) => `profiles: ${JSON.stringify(patchOf(name).profiles)}`);
    const lines = alike.map(([patch, same]) =>
      selecting('patch', same, '-p', patch, ...(alike.length > 1 && same.length > 1 ? ['--yes'] : [])),
    );
    return { ...(await patchAll(how)), command: lines.join('\n') };
  }
  return {
    title: isGiven
      ? `Give the profile ${profile} to ${whom(names)}`
      : `Take the profile ${profile} from ${whom(names)}`,
    did: (done) =>
      isGiven ? `Gave the profile ${profile} to ${whom(done)}` : `Took the profile ${profile} from ${whom(done)}`,
    verb: 'Save',
    verbForSeveral: 'Save for',
    command: '',
    run,
  };
}

/** The merge patch that turns one value into another. A map is replaced, and not merged with the old one. */
export function replacing(old: unknown, value: unknown): unknown {
  if (!isMap(old) || !isMap(value)) return value ?? null;
  const changed = Object.keys({ ...old, ...value }).filter(
    (it) => JSON.stringify(old[it]) !== JSON.stringify(value[it]),
  );
  return Object.fromEntries(changed.map((it) => [it, replacing(old[it], value[it])]));
}

/** Sets params of machines, or without `names` of the whole site. An undefined value takes the param away. */
export function setParams(names: string[] | undefined, values: Fields, secure: string[]): Plan {
  const patch = ({ params = {} }: { params?: Fields }) => ({
    params: Object.fromEntries(Object.entries(values).map(([name, value]) => [name, replacing(params[name], value)])),
  });
  const lines = (names ?? [undefined]).flatMap((machine) =>
    Object.entries(values).map(([name, value]) => {
      const given =
        value === undefined
          ? []
          : secure.includes(name) && value !== ''
            ? ['--ask']
            : line(value).startsWith('-')
              ? ['--', line(value)]
              : [line(value)];
      return command(
        'params',
        value === undefined ? 'unset' : 'set',
        ...(machine ? ['--machine', machine] : []),
        name,
        ...given,
      );
    }),
  );
  const ofMachine = async (name: string) => ({
    method: 'PATCH',
    path: path`/machines/${name}`,
    body: patch(await read('/machines/{key}', { $: name })),
  });
  const ofSite: Plan['run'] = async (how) => {
    const [global] = (await read('/search/profiles', { where: 'name=global' })).items as Schema['Profile'][];
    const request = global
      ? { method: 'PATCH', path: '/profiles/global', body: patch(global) }
      : { method: 'POST', path: '/profiles', body: { name: 'global', params: values } };
    return single('global', request)(how);
  };
  return {
    title: `Set params of ${names ? whom(names) : 'the whole site'}`,
    did: (done) => `Saved the params of ${names ? whom(done) : 'the whole site'}`,
    verb: 'Save',
    verbForSeveral: 'Save for',
    // Pasted lines would answer the question for a secret.
    command: lines.join(lines.some((it) => it.endsWith('--ask')) ? ' &&\n' : '\n'),
    run: names ? each(names, ofMachine) : ofSite,
  };
}
