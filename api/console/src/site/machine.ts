// What the lists know of a machine, and how its status is shown. Nodes decide the status and its flag.

import type { Schema } from '../api/types';
import type { Lifecycle } from './lifecycle';
import { size } from './words';

export type Step = Schema['BootStep'];

/** The fields that are read of all machines. */
export const FIELDS = ['name', 'uuid', 'macs', 'labels', 'bootenv', 'install', 'locked', 'available', 'bmc'] as const;

/** The job that a machine is in. */
export interface Run {
  job: number;
  /** Of its task or workflow, if the role sees the whole job. */
  name?: string;
  phase: Schema['JobMachine']['phase'];
}

export type Machine = Pick<Schema['Machine'], (typeof FIELDS)[number]> &
  Lifecycle & {
    uuid: string;
    address?: string | null;
    addresses6?: string[] | null;
    power?: Schema['Power'] | null;
    claim?: Schema['PooledMachine'] | null;
    /** Who uses it, in words. */
    in_use?: string[] | null;
    steps?: Step[];
    run?: Run;
  };

/** All addresses of a machine, that of IPv4 first. */
export const addressesOf = ({ address, addresses6 }: Machine) => [...(address ? [address] : []), ...(addresses6 ?? [])];

/** Each tone has a shape of its own, so that nobody needs to tell colours apart. */
export type Tone = 'good' | 'busy' | 'late' | 'failed' | 'off' | 'unknown';

/** The statuses of the API and the flags that stand beside them, the most urgent first. */
export const STATES = {
  failed: { tone: 'failed', word: 'Failed' },
  stuck: { tone: 'failed', word: 'Stuck' },
  late: { tone: 'late', word: 'Late' },
  held: { tone: 'late', word: 'Waiting' },
  suspended: { tone: 'late', word: 'Suspended' },
  asking: { tone: 'late', word: 'Asking' },
  installing: { tone: 'busy', word: 'Installing' },
  pending: { tone: 'unknown', word: 'Pending' },
  preparing: { tone: 'busy', word: 'Preparing' },
  releasing: { tone: 'busy', word: 'Releasing' },
  erasing: { tone: 'busy', word: 'Erasing' },
  working: { tone: 'busy', word: 'Working' },
  queued: { tone: 'unknown', word: 'Queued' },
  broken: { tone: 'late', word: 'Broken' },
  maintenance: { tone: 'late', word: 'Maintenance' },
  rescue: { tone: 'late', word: 'Rescue' },
  netboot: { tone: 'good', word: 'Netboot' },
  installed: { tone: 'good', word: 'Installed' },
  diskless: { tone: 'good', word: 'Diskless' },
  erased: { tone: 'off', word: 'Erased' },
  cleared: { tone: 'off', word: 'Cleared' },
  unknown: { tone: 'off', word: 'Unknown' },
  retired: { tone: 'off', word: 'Retired' },
} as const satisfies Record<string, { tone: Tone; word: string }>;

export type State = keyof typeof STATES;

const isState = (name: string): name is State => Object.hasOwn(STATES, name);

const ALIASES = new Map<string, State>([
  ['waiting', 'held'],
  ['ordered', 'pending'],
]);

/** The state that a filter or a node names. */
export const stateNamed = (name: string) => (isState(name) ? name : ALIASES.get(name));

/** Stands in for the status if the role may not read it. */
const OF_INSTALLS: Record<string, State> = {
  armed: 'pending',
  open: 'installing',
  installed: 'installed',
  unconfirmed: 'installed',
  failed: 'failed',
};

const STEP_WORDS: Record<Step['fact'], string> = {
  offered: 'Offer',
  bound: 'Address',
  loader: 'Loader',
  script: 'Script',
  kernel: 'Kernel',
  initrd: 'Initrd',
  file: 'File',
  reported: 'Report',
  install: 'End',
  stalled: 'Stalled',
};

const isProxyOffer = (step?: Step) => step?.fact === 'offered' && Boolean(step.proxy);

/** Whether the machine took an address from another DHCP server. */
export const isForeignLease = (step: Step) => step.fact === 'bound' && Boolean(step.proxy);

/** Whether the machine took an address by DHCPv6. */
export const isBound6 = (step: Step) => step.fact === 'bound' && Boolean(step.address6);

/** A script also tells a machine to wait if the templates of its bootenv fail. */
export const isWait = (step?: Step) => step?.fact === 'script' && (step.boots === 'hold' || Boolean(step.why));

export function stepWord(step: Step): string {
  if (step.download) return 'Image';
  return isProxyOffer(step) ? 'Proxy DHCP' : STEP_WORDS[step.fact];
}

function downloadDetail(download: Schema['Download']): string {
  const part = download.received < download.size ? `${size(download.received)} of ` : '';
  const source = download.peer ? `the machine at ${download.peer}` : 'a node';
  return `${part}${size(download.size)} at ${size(download.bytes_per_sec)}/s from ${source}`;
}

/** What the timeline says beside the word of a step. */
export function stepDetail(step: Step): string {
  const { address, address6, name, path, why, boots, attempt } = step;
  if (step.download) return `${path}, ${downloadDetail(step.download)}`;
  if (isProxyOffer(step)) return 'boot options only; another DHCP server gives the address';
  if (isForeignLease(step)) return `${address}, from another DHCP server`;
  if (isWait(step)) return why ? `told to wait: ${why}` : 'told to wait';
  return address ?? address6 ?? name ?? path ?? why ?? `${boots ?? ''}${attempt ? `, attempt ${attempt}` : ''}`;
}

export const isOpen = ({ install }: Machine) => install?.phase === 'armed' || install?.phase === 'open';

/** The diskless OS that it runs. */
export const runningDiskless = ({ diskless }: Machine) => (diskless?.failure ? undefined : diskless);

/** The OS that it runs from memory, or else the one on its disk. */
export function installedOs(machine: Machine) {
  const { disk, install } = machine;
  const running = runningDiskless(machine);
  if (running) return running.title;
  if (disk) return disk.contents === 'os' ? (disk.title ?? disk.bootenv) : undefined;
  return install?.phase === 'installed' ? install.bootenv : undefined;
}

/** The steps of a machine. Those before the order of an open install belong to something else. */
export function stepsOf(machine: Machine): Step[] {
  const since = isOpen(machine) ? Date.parse(machine.install?.ordered_at ?? '') : 0;
  const steps = (machine.steps ?? []).filter((it) => Date.parse(it.until ?? it.at) >= since);
  // A running OS takes addresses from the other server or by DHCPv6 too, and that is no network boot.
  const isOfOs = (step: Step, before?: Step) =>
    isForeignLease(step) ? !isProxyOffer(before) : isBound6(step) && before?.fact !== 'offered';
  return steps.filter((step, at) => !isOfOs(step, steps[at - 1]));
}

/** Whether it should boot from the network. */
export const isAwaited = (machine: Machine) =>
  isOpen(machine) || (machine.bootenv !== 'local' && machine.bootenv !== 'hold');

/** Whether it is set to wait, or was last told to wait because it cannot boot what it should. */
export function isHeld(machine: Machine): boolean {
  if (machine.bootenv === 'hold') return true;
  if (!machine.steps || !isAwaited(machine)) return false;
  return isWait(stepsOf(machine).findLast((it) => it.fact !== 'stalled'));
}

/** Who uses a machine. The state names a job by itself, and a free machine of a pool has no user. */
export function usesOf({ in_use, claim, run }: Machine): string[] {
  const uses = in_use ?? [];
  // The pool comes first, and the job last.
  return uses.slice(claim?.phase === 'free' ? 1 : 0, run ? -1 : undefined);
}

/** A newer node may know more statuses. Its reason is shown all the same. */
export function statusOf({ status, install }: Machine): State {
  if (!status) return OF_INSTALLS[install?.phase ?? ''] ?? 'unknown';
  return isState(status) ? status : 'unknown';
}

/** What nodes report about the boot or the job of a machine, if its status does not say it. */
export const flagOf = ({ status_flag }: Machine) => stateNamed(status_flag ?? '');

/** Whether a new step can set or clear the flag. An earlier step may have set one that has not been read yet. */
export function mayChangeFlag({ status_flag, steps = [] }: Machine, step: Step): boolean {
  const isTrouble = (seen: Step) => seen.fact === 'stalled' || isWait(seen);
  return Boolean(status_flag) || step.fact === 'script' || [...steps, step].some(isTrouble);
}

/** What decides how much attention a machine needs. */
export const stateOf = (machine: Machine): State => flagOf(machine) ?? statusOf(machine);

/** Its status, and then its flag if it has one. */
export const statesOf = (machine: Machine) => [statusOf(machine), flagOf(machine) ?? []].flat();

/** Since when a machine has its status, if that is known. */
function statusSince(machine: Machine): string | null | undefined {
  const { install, disk, claim, maintenance, retired } = machine;
  const written = disk ? disk.since : install?.ended_at;
  const times: Partial<Record<State, string | null>> = {
    pending: install?.ordered_at,
    installing: install?.served_at ?? install?.ordered_at,
    installed: written,
    diskless: machine.diskless?.since,
    failed: claim?.phase === 'release_failed' || claim?.preparing ? claim.since : written,
    erasing: written,
    erased: written,
    cleared: written,
    preparing: claim?.since,
    releasing: claim?.since,
    maintenance: maintenance?.at,
    retired: retired?.at,
  };
  return times[statusOf(machine)];
}

/** The reason of the flag or else of the status, and since when it holds. */
export function detailOf(machine: Machine): { text: string; since?: string | null } {
  const { install, run } = machine;
  const last = stepsOf(machine).findLast((it) => it.fact !== 'stalled');
  const step = last && stepWord(last).replace(/^./, (letter) => letter.toLowerCase());
  // The flag and the job are read separately, so either can come first.
  const job = run ? `job ${run.job}${run.name ? `, ${run.name}` : ''}` : 'a job';
  switch (flagOf(machine)) {
    case 'stuck':
      return { text: `${run?.phase ?? 'stopped'} in ${job}` };
    case 'asking':
    case 'working':
    case 'queued':
      return { text: `in ${job}` };
    case 'held':
      return machine.bootenv === 'hold'
        ? { text: 'set to wait' }
        : { text: `cannot boot ${machine.bootenv}`, since: last?.at };
    case 'late':
      return { text: step ? `silent since its ${step}` : '', since: last?.until ?? last?.at };
    case 'suspended':
      return { text: 'its install is from before a restore', since: install?.ordered_at };
    case 'broken':
      return { text: 'cannot boot' };
    default: {
      const parts = [machine.status_reason?.replaceAll('`', ''), isOpen(machine) && step && `last step: ${step}`];
      return { text: parts.filter(Boolean).join('; '), since: statusSince(machine) };
    }
  }
}

/** Adds a step from an event. A step that repeats comes again with the same start. */
export function withStep(steps: Step[], step: Step): Step[] {
  const others = steps.filter((it) => it.at !== step.at || it.fact !== step.fact || it.path !== step.path);
  return [...others, step].sort((one, other) => Date.parse(one.at) - Date.parse(other.at)).slice(-64);
}
