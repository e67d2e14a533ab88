// Why a machine does not boot, from what `muster leases why` and `muster boot explain` know.

import type { Schema } from '../api/types';
import {
  isAwaited,
  isForeignLease,
  isHeld,
  isOpen,
  isWait,
  stateOf,
  stepsOf,
  type Machine,
  type State,
  type Step,
  type Tone,
} from './machine';

/** So many cards of a machine are asked for. Each question makes a node look through all leases. */
export const CARDS_MAX = 8;

/** One node may refuse the packet that another one answers, and refusals are dated in whole seconds. */
const SAME_PACKET_MS = 3000;

/** A refusal from before an order says little after this time. */
const RECENT_MS = 3600_000;

/** Reasons that cost a client nothing: it has an address, asks again immediately, or gets one from another server. */
const HARMLESS = ['not_holder', 'unknown_client', 'unsupported', 'not_for_proxy'];

/** Reasons for which all nodes are silent, and not only the one that was asked. */
const OF_SITE = ['no_address', 'subnet_off', 'ignored'];

/** The page of a machine uses the word that the lists have for its state. */
const TITLES: Partial<Record<State, string>> = { held: 'It is waiting', broken: 'It is broken' };

/** A request that a node has refused or ignored. */
export interface Refused {
  node: string;
  type: string;
  outcome: 'nak' | 'silence';
  reason: string;
  why: string;
  times: number;
  secs_ago: number;
  /** Those of the client's network, if the cause was in the site. */
  subnets?: string[];
  /** Whether that cause is gone. */
  resolved?: boolean;
}

/** What DHCP would answer now. */
export interface Foreseen {
  subnets?: string[];
  outcome?: string;
  address?: string;
  reason?: string;
  why?: string;
}

/** What DHCP knows of one MAC. */
export interface Card {
  mac: string;
  leases: Pick<Schema['Lease'], 'state' | 'bound_at' | 'updated_at'>[];
  refusals: (Refused & { at: number })[];
  now: Foreseen[];
  /** What DHCPv6 would answer now. */
  dhcp6?: Schema['Dhcp6Answer'][];
  unheard: string[];
}

export type Plan = Pick<
  Schema['BootPlan'],
  | 'target'
  | 'reason'
  | 'reason_code'
  | 'last_wait'
  | 'kernel_args_problem'
  | 'kernel_args_held_by'
  | 'files_problem'
  | 'dhcp_notes'
>;

/** Where a person can remove a cause. */
export type Remedy = 'subnet' | 'subnets6' | 'addresses' | 'content' | 'params' | 'files' | 'boot' | 'bootenv';

const REMEDIES: Partial<Record<NonNullable<Plan['reason_code']>, Remedy>> = {
  held: 'boot',
  no_bootenv: 'boot',
  no_medium: 'content',
  unavailable: 'bootenv',
};

export interface Cause {
  tone: Tone;
  /** A few words. */
  title: string;
  /** What the node says. */
  text: string;
  remedy?: Remedy;
  /** The subnet in which to remove it. */
  subnet?: string;
  /** The request, if one was refused. */
  request?: { mac: string; node: string; at: number };
}

export function cardOf(mac: string, story: Schema['LeaseStory'], readAt: number): Card {
  const refusals = (story.refusals as unknown as Refused[]).map((it) => ({ ...it, at: readAt - it.secs_ago * 1000 }));
  return {
    mac,
    leases: story.leases,
    refusals,
    now: story.now as Foreseen[],
    dhcp6: story.dhcp6,
    unheard: story.unheard,
  };
}

/** All that keeps a machine from booting, in the order in which it meets it. */
export function causesOf(machine: Machine, cards: Card[], plan: Plan | undefined, now: number): Cause[] {
  const ofDhcp = refusal(machine, cards, now) ?? foreseenSilence(machine, cards);
  const ofBoot = plan ? [redirect(machine, plan), ...ofPlan(machine, plan)] : [];
  return [failedRestart(machine), ofDhcp, ...ofBoot].filter((it) => it !== undefined);
}

/** Whether a step told the machine to wait for one of these causes. One text may hold only a part of the other. */
export function isToldBy(causes: Cause[], step: Step): boolean {
  const { why } = step;
  if (!why || !isWait(step)) return false;
  return causes.some(({ text }) => text !== '' && (why.includes(text) || text.includes(why)));
}

/** Boot data that keeps an install from beginning, unless the machine has fetched its boot script all the same. */
function redirect(machine: Machine, plan: Plan): Cause | undefined {
  const note = plan.dhcp_notes?.find(({ code }) => !['port_reservation', 'reservation_leased'].includes(code));
  if (!note || !isOpen(machine) || stepsOf(machine).some((step) => step.fact === 'script')) return undefined;
  return { tone: 'late', title: 'It may not boot from this cluster', text: note.text };
}

function failedRestart(machine: Machine): Cause | undefined {
  const order = machine.power?.order;
  const orderedAt = Date.parse(machine.install?.ordered_at ?? '');
  if (!isOpen(machine) || stepsOf(machine).length || order?.phase !== 'failed') return undefined;
  if (order.action === 'off' || Date.parse(order.ordered_at) < orderedAt) return undefined;
  return { tone: 'failed', title: 'Its BMC did not start it', text: order.why ?? 'the power action has failed' };
}

/** The latest request that got no address, unless the machine has come further since. */
function refusal(machine: Machine, cards: Card[], now: number): Cause | undefined {
  const signs = (machine.steps ?? []).filter((it) => it.fact !== 'stalled' && it.fact !== 'install');
  const bound = cards.flatMap((card) => card.leases.filter((it) => it.state === 'bound'));
  const times = [...signs.map((it) => it.until ?? it.at), ...bound.map((it) => it.updated_at ?? it.bound_at)];
  const lastSign = Math.max(0, ...times.map(Date.parse));
  const orderedAt = isOpen(machine) ? Date.parse(machine.install?.ordered_at ?? '') : now;
  const since = Math.max(lastSign + SAME_PACKET_MS, Math.min(orderedAt, now - RECENT_MS));
  const matters = ({ type, reason, at }: Card['refusals'][number]) =>
    at > since &&
    (type === 'discover' || type === 'request') &&
    !HARMLESS.includes(reason) &&
    (reason !== 'foreign_server' || hasOpenOffer(machine));
  const hasAddress = bound.length > 0 || signs.some(isForeignLease) || Boolean(machine.addresses6?.length);
  // A running OS asks on all of its NICs, also on those in networks of others.
  const isSpare = (card: Card) => !isAwaited(machine) && hasAddress && !card.leases.some((it) => bound.includes(it));
  const [latest] = cards
    .filter((card) => !isSpare(card))
    .flatMap(({ mac, refusals }) => refusals.filter(matters).map((it) => ({ ...it, mac })))
    .sort((one, other) => rank(one) - rank(other) || other.at - one.at);
  if (!latest) return undefined;
  const { mac, node, at } = latest;
  return { ...causeOf(latest), request: { mac, node, at } };
}

function causeOf({ reason, why, subnets, resolved }: Refused): Cause {
  if (resolved) {
    const text = `it got no address${within(subnets)}, but would get one now. Restart it if it has given up`;
    return { tone: 'late', title: 'It has to ask again', text };
  }
  if (reason === 'foreign_server') return { tone: 'failed', title: 'It chose another DHCP server', text: why };
  const remedy = reason === 'unknown_subnet' ? 'subnet' : OF_SITE.includes(reason) ? 'addresses' : undefined;
  return { tone: 'failed', title: `It got no address${within(subnets)}`, text: why, remedy, subnet: subnets?.[0] };
}

/** As in ` in subnet lab`. */
export const within = (subnets: string[] = []) => (subnets.length ? ` in subnet ${subnets.join(' or ')}` : '');

/** Whether Muster has offered an address for an install, and nothing has followed. A proxy answer offers none. */
function hasOpenOffer(machine: Machine): boolean {
  const steps = stepsOf(machine).filter((step) => step.fact !== 'stalled');
  return isOpen(machine) && steps.length > 0 && steps.every((step) => step.fact === 'offered' && !step.proxy);
}

/** A node that is not in the network of a client always says so. What another node says tells more, above all a cause that lasts. */
const rank = ({ reason, resolved }: Refused) => (reason === 'no_identifier' ? 2 : resolved ? 1 : 0);

/** Nobody knows in which network a machine will ask. So this holds only if it would get nothing in any. */
function foreseenSilence(machine: Machine, cards: Card[]): Cause | undefined {
  const answers = cards.flatMap((card) => card.now);
  const answers6 = cards.flatMap((card) => card.dhcp6 ?? []);
  const first = answers[0] ?? answers6[0];
  if (!isOpen(machine) || stepsOf(machine).length || !first) return undefined;
  if (!answers.every((it) => OF_SITE.includes(it.reason ?? ''))) return undefined;
  if (answers6.some((answer) => answer.address6)) return undefined;
  const remedy = answers.length ? 'addresses' : 'subnets6';
  const subnets = answers[0]?.subnets;
  const title = `It would get no address${within(subnets)}`;
  return { tone: 'late', title, text: first.why ?? '', remedy, subnet: subnets?.[0] };
}

function ofPlan(machine: Machine, plan: Plan): Cause[] {
  if (plan.target === 'hold' && machine.bootenv === 'hold') {
    const text = 'its bootenv is `hold`, so it waits until you choose what it boots';
    return [{ tone: 'late', title: 'It is waiting', text, remedy: 'boot' }];
  }
  // Only some loaders cannot pass the arguments on, and only a machine that is held has shown that it uses one.
  const ofLoaders = isHeld(machine) ? Object.values(plan.kernel_args_held_by ?? {}).map(String) : [];
  const title = TITLES[stateOf(machine)] ?? 'It cannot boot';
  const causes = [
    ...failure(title, plan.reason, plan.reason_code && REMEDIES[plan.reason_code]),
    ...[plan.kernel_args_problem, ...ofLoaders].flatMap((text) => failure(title, text, 'params')),
    ...failure('Its files cannot be rendered', plan.files_problem, 'files'),
  ];
  if (causes.length || !plan.last_wait || !isHeld(machine)) return causes;
  // The plan is fine, so the request was at fault, or the cause has been fixed since.
  return [{ tone: 'late', title: 'It was told to wait at its last request', text: plan.last_wait }];
}

const failure = (title: string, text?: string | null, remedy?: Remedy): Cause[] =>
  text ? [{ tone: 'failed', title, text, remedy }] : [];
