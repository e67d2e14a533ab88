// Keeps all machines in the page, and tells other pages when their kinds change. Changes are shown ten times a
// second at most.

import kinds from 'virtual:kinds';
import { SvelteMap } from 'svelte/reactivity';
import { toJson } from '../api/json';
import { searchMachines } from '../api/permitted';
import { pause, problemOf, readAll } from '../api/request';
import type { Schema } from '../api/types';
import { watch } from '../api/watch';
import { namedIfFew } from './chosen';
import { LIFECYCLE_FIELDS, lifecycleOf, type Lifecycle } from './lifecycle';
import { FIELDS, isBound6, isForeignLease, mayChangeFlag, withStep, type Machine, type Step } from './machine';
import { paced } from './rest';
import { Runs, type ReadJob } from './runs';
import { session } from './session.svelte';
import { compareNames } from './words';

const FRAME_MS = 100;

/** How often permissions are read although no event asks for it. A user without a role gets no events. */
const PERMISSIONS_MS = 30_000;
const NO_ROLE_MS = 5000;

/** Limited permissions list their machines, so they are read at most every 5.5 s for 10,000. */
const permissionsRestMs = (machines: number) => 500 + (session.permissions.isLimited() ? machines / 2 : 0);

/** The kinds of events beside those of objects. */
const OTHER_KINDS =
  'node install lock report alert schema step power discovered hardware job run claim lifecycle permissions'.split(' ');

/** How long the first list waits for the machines of jobs. Those that take longer are shown when they come. */
const JOBS_WAIT_MS = 1000;

/** The events of a machine after which its status is read again, beside those of the object itself. */
const CHANGES_STATUS = ['install', 'claim', 'run', 'lifecycle'];

/** Whether a machine can boot depends on these kinds, or which IPv6 addresses it has, or what is known of its disk. */
const CHANGES_ALL = ['bootenv', 'template', 'profile', 'param', 'medium', 'content', 'subnet6', 'schema'];

class Live {
  /** By name. Undefined until they are loaded. */
  machines = $state.raw<Machine[]>();
  /** Why changes do not arrive, if they do not. */
  trouble = $state('');

  #all = new Map<string, Machine>();
  #order: string[] = [];
  #runs: Runs | undefined;
  #needsSorting = false;
  /** The names of machines of which events do not tell everything. */
  #doubtful = new Set<string>();
  #areAllDoubtful = false;
  #isReading = false;
  #changed = new Set<string>();
  #counts = new SvelteMap<string, number>();
  #frame: ReturnType<typeof setTimeout> | undefined;
  #unwatch: (() => void) | undefined;
  /** How many reads of all machines are under way. */
  #loads = 0;
  /** That of the permissions with which the machines were read. Undefined if roles or claims have changed since. */
  #outline: string | undefined;

  /** A number that grows when one of these changes: kinds of events, UUIDs of machines, `job 7`, or `any`. */
  changes(subjects: string[]): number {
    return subjects.reduce((sum, it) => sum + (this.#counts.get(it) ?? 0), 0);
  }

  /** Says that the page itself has written something. */
  wrote() {
    this.#note('own');
  }

  /** Follows the site and the permissions of the user, until the returned function is called. */
  follow(): () => void {
    this.#watch();
    return () => {
      this.#unwatch?.();
      this.#runs?.stop();
      [this.#unwatch, this.#runs, this.#all] = [undefined, undefined, new Map()];
      [this.machines, this.trouble, this.#order] = [undefined, '', []];
    };
  }

  /** Reads all that the user sees now, and watches it. What was read before stays meanwhile. */
  #watch() {
    this.#unwatch?.();
    const outline = session.permissions.outline;
    [this.#outline, this.trouble] = [outline, ''];
    const timer = setInterval(this.#checkPermissions, outline ? PERMISSIONS_MS : NO_ROLE_MS);
    const stops = [() => clearInterval(timer)];
    this.#unwatch = () => stops.forEach((stop) => stop());
    const take = (event: Schema['Event']) => this.#take(event);
    if (outline) {
      const query = { kinds: [...kinds.map((it) => it.one), ...OTHER_KINDS].join(',') };
      const load = (signal: AbortSignal) => {
        this.#loads += 1;
        return this.#load(signal).finally(() => (this.#loads -= 1));
      };
      // A stream that begins or is refused has not heard of the latest permissions.
      const tell = (trouble: string) => ((this.trouble = trouble), this.#checkPermissions());
      stops.push(watch({ query, load, take, tell }));
    }
    if (session.may('read', 'leases') && session.may('read', 'machines')) {
      // The condition leaves out the leases of other clients, which can be thousands a second.
      const load = async () => (await readAll('/leases', { limit: 1 }, 1)).revision;
      stops.push(watch({ query: { kinds: 'lease', where: 'name~*' }, load, take }));
    }
  }

  #checkPermissions = paced(
    () => this.#readPermissions(),
    () => permissionsRestMs(this.#all.size),
  );

  /** Reads the permissions again, and then the machines if the user sees others. */
  async #readPermissions() {
    // A failure shows in the requests of the page.
    await session.refresh().catch(() => {});
    if (!this.#unwatch || this.#loads || session.hasEnded) return;
    const { permissions } = session;
    const names = [...this.#all.values()].map((it) => it.name);
    if (permissions.outline !== this.#outline || (this.machines && !permissions.fits(names))) this.#watch();
  }

  async #load(signal: AbortSignal): Promise<number> {
    if (!session.may('read', 'machines')) {
      [this.machines, this.#all, this.#order] = [[], new Map(), []];
      this.#note('own');
      return (await readAll('/tokens', { limit: 1 }, 1)).revision;
    }
    const runs = new Runs(readJob, (uuid) => runs === this.#runs && this.#takeRun(uuid));
    const [machines, boots, jobsRevision] = await Promise.all([
      search(),
      readAll<Schema['Boot']>('/boots'),
      readOpenJobs(runs),
    ]);
    signal.throwIfAborted();
    this.#runs?.stop();
    this.#runs = runs;
    const steps = new Map(boots.items.map((it) => [it.uuid, it.steps]));
    this.#all = new Map(
      machines.items.map((it) => [it.uuid, { ...it, steps: steps.get(it.uuid), run: runs.of(it.uuid) }]),
    );
    this.#needsSorting = true;
    if (this.machines) this.#changed.add('own');
    this.#publish();
    return Math.min(machines.revision, boots.revision, jobsRevision);
  }

  #takeRun(uuid: string) {
    const known = this.#all.get(uuid);
    if (!known) return;
    const run = this.#runs?.of(uuid);
    this.#all.set(uuid, { ...known, run });
    if (run?.job !== known.run?.job) this.#doubtful.add(known.name);
    this.#note('frame');
  }

  #take(event: Schema['Event']) {
    const { kind, action, object, revision } = event;
    const uuid = String(object?.uuid);
    const known = this.#all.get(uuid);
    // A machine that a label has brought into view has a past, of which its event tells nothing.
    const hasComeIntoView = kind === 'machine' && action === 'updated' && !known;
    if (kind === 'permissions' || hasComeIntoView) this.#outline = undefined;
    if (this.#outline === undefined || changesKeys(event, known)) this.#checkPermissions();
    if (!kind || !object) return;
    const change = (machine: Machine | undefined, fields: Partial<Machine>) =>
      machine && this.#all.set(machine.uuid, { ...machine, ...fields });
    const isGone = action === 'deleted' || action === 'left';
    if (kind === 'machine') {
      const { name, macs, labels, bootenv, bmc } = object as Machine;
      this.#needsSorting ||= isGone || known?.name !== name;
      // A rename has no event of the claim.
      const claim = known?.claim && { ...known.claim, machine: name };
      if (isGone) this.#all.delete(uuid);
      else this.#all.set(uuid, { ...known, uuid, name, macs, labels, bootenv, bmc, claim, power: bmc && known?.power });
      if (!isGone) this.#doubtful.add(name);
    } else if (kind === 'install') change(known, { install: isGone ? undefined : (object as Schema['Install']) });
    else if (kind === 'lock') change(known, { locked: isGone ? undefined : (object as Schema['Lock']) });
    else if (kind === 'claim') change(known, { claim: isGone ? undefined : (object as Schema['PooledMachine']) });
    else if (kind === 'power') change(known, { power: isGone ? undefined : (object as Schema['Power']) });
    else if (kind === 'step') change(known, { steps: withStep(known?.steps ?? [], object as Step) });
    else if (kind === 'job') void this.#runs?.takeJob(object as Schema['Job']);
    else if (kind === 'run') this.#runs?.takeRun(Number(object.job), object as Schema['JobMachine'], revision);
    else if (kind === 'lease' || kind === 'reservation') {
      const holder = this.#named(object.machine);
      if (holder && object.state === 'bound' && !isGone) change(holder, { address: String(object.address) });
      else if (holder) this.#doubtful.add(holder.name);
    } else if (kind === 'lifecycle') {
      const { maintenance, retired } = object as Lifecycle;
      change(known, { maintenance, retired });
    } else if (CHANGES_ALL.includes(kind)) this.#areAllDoubtful = true;
    if (kind === 'job' || kind === 'run') this.#changed.add(`job ${String(object.job ?? object.id)}`);
    if (known) this.#changed.add(uuid);
    const tellsTooLittle =
      known && (kind === 'step' ? changesMachine(known, object as Step) : CHANGES_STATUS.includes(kind));
    if (tellsTooLittle) this.#doubtful.add(known.name);
    this.#note(kind);
  }

  #names = new WeakMap<string[], Map<unknown, string>>();

  #named(name: unknown): Machine | undefined {
    let names = this.#names.get(this.#order);
    if (!names) this.#names.set(this.#order, (names = new Map(this.#order.map((it) => [this.#all.get(it)?.name, it]))));
    return this.#all.get(names.get(name) ?? '');
  }

  #note(subject: string) {
    this.#changed.add(subject).add('any');
    this.#frame ??= setTimeout(() => this.#publish(), FRAME_MS);
  }

  #publish() {
    clearTimeout(this.#frame);
    this.#frame = undefined;
    if (!this.machines && !this.#needsSorting) return;
    if (this.#needsSorting) {
      const sorted = [...this.#all.values()].sort((one, other) => compareNames(one.name, other.name));
      [this.#order, this.#needsSorting] = [sorted.map((it) => it.uuid), false];
    }
    this.machines = this.#order.flatMap((it) => this.#all.get(it) ?? []);
    for (const subject of this.#changed) this.#counts.set(subject, (this.#counts.get(subject) ?? 0) + 1);
    this.#changed.clear();
    void this.#readDoubtful();
  }

  /** Reads only what no event has: the status, whether a machine can boot, who uses it, and its address without a lease. */
  async #readDoubtful() {
    if (this.#isReading || !(this.#areAllDoubtful || this.#doubtful.size) || !session.may('read', 'machines')) return;
    const where = this.#areAllDoubtful ? undefined : namedIfFew([...this.#doubtful]);
    [this.#isReading, this.#areAllDoubtful, this.#doubtful] = [true, false, new Set()];
    const { items } = await search(where, ['uuid', 'available', 'in_use']).catch(() => {
      this.#areAllDoubtful = true;
      return { items: [] };
    });
    for (const found of items) {
      const { uuid, available, address, addresses6, in_use } = found;
      const known = this.#all.get(uuid);
      if (known) this.#all.set(uuid, { ...known, ...lifecycleOf(found), available, address, addresses6, in_use });
    }
    // The pause keeps many consoles from searching all the time while a rack is installed.
    this.#note('frame');
    setTimeout(() => ((this.#isReading = false), void this.#readDoubtful()), where ? 1000 : 5000);
  }
}

/** Whether a limited permission may be on other things after an event. */
function changesKeys({ kind, action, object }: Schema['Event'], known: Machine | undefined): boolean {
  if (kind === 'machine') {
    const isSame =
      action === 'updated' &&
      known?.name === object?.name &&
      toJson(known?.labels ?? {}) === toJson(object?.labels ?? {});
    return !isSame && session.permissions.isLimited();
  }
  const plural = kind === 'claim' ? 'pooled' : kinds.find((it) => it.one === kind)?.plural;
  return plural !== undefined && session.permissions.isLimited(plural);
}

/** An installer's kernel changes the disk. In proxy mode, with IPv6 and for some roles, no lease tells the address. */
const changesMachine = (machine: Machine, step: Step) =>
  step.fact === 'kernel' ||
  isForeignLease(step) ||
  isBound6(step) ||
  (step.fact === 'bound' && !session.may('read', 'leases')) ||
  mayChangeFlag(machine, step);

function search(where?: string, fields: readonly string[] = [...FIELDS, 'power', 'claim', 'in_use']) {
  const chosen = [...fields, 'address', 'addresses6'];
  return searchMachines<Machine>(where, [[...chosen, ...LIFECYCLE_FIELDS], chosen, [...fields]]);
}

const readJob: ReadJob = (job, phase) =>
  readAll<Schema['JobMachine']>(`/jobs/${job}/machines`, { phase }).catch((error: unknown) => {
    if (![403, 404].includes(problemOf(error).status ?? 0)) throw error;
    return { items: [], revision: 0 };
  });

/** Returns the revision of their list. */
async function readOpenJobs(runs: Runs): Promise<number> {
  const { items, revision } = await readAll<Schema['Job']>('/jobs', { open: true });
  await Promise.race([Promise.all(items.map((it) => runs.takeJob(it))), pause(JOBS_WAIT_MS)]);
  return revision;
}

export const live = new Live();
