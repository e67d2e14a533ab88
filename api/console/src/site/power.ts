// Whether a machine is on, and how far its power action has come.

import type { Schema } from '../api/types';
import type { Machine, Tone } from './machine';

export type Power = Machine['power'];
type PowerOrder = Schema['PowerOrder'];

/** How many machines are switched at a time, unless somebody says otherwise, and the most that nodes take. */
export const AT_ONCE = { usual: 10, most: 1000 };

const DOING: Record<PowerOrder['action'], string> = {
  on: 'Powering on',
  off: 'Powering off',
  cycle: 'Power cycling',
  reset: 'Resetting',
  netboot: 'Restarting',
  shutdown: 'Shutting down',
  bios: 'Applying BIOS settings',
  firmware: 'Updating firmware',
  eject: 'Ejecting its ISO',
  password: 'Changing its BMC password',
  raid: 'Applying RAID volumes',
};

const CAUSES: Record<NonNullable<Schema['Power']['cause']>, string> = {
  unreachable: 'No answer',
  certificate: 'Bad certificate',
  login: 'Login refused',
  identity: 'Other machine',
  answer: 'Bad answer',
};

export const PHASES: Record<PowerOrder['phase'], { tone: Tone; word: string }> = {
  waiting: { tone: 'unknown', word: 'Pending' },
  running: { tone: 'busy', word: 'Running' },
  done: { tone: 'good', word: 'Done' },
  failed: { tone: 'failed', word: 'Failed' },
  unknown: { tone: 'late', word: 'In doubt' },
  cancelled: { tone: 'off', word: 'Cancelled' },
};

export const isSwitching = ({ power }: Pick<Machine, 'power'>) =>
  power?.order?.phase === 'waiting' || power?.order?.phase === 'running';

/** What a write does to the power of a machine. One that leaves the order alone names another BMC. */
export function powerChange(before: Power, after: Power): string {
  const [old, order] = [before?.order, after?.order];
  if (before?.may_flash && !after?.may_flash) return 'power actions to be allowed again';
  if (!order || (order.id === old?.id && order.phase === old.phase)) return 'power state to be forgotten';
  return `power action to be ${order.phase === 'cancelled' ? 'cancelled' : 'requested'}: ${order.action}`;
}

/** What matters most about the power of a machine, and since when. An old state never hides a problem. */
export function powerOf(power: Power): { tone: Tone; word: string; since?: string | null } {
  const { order, cause, state, seen_at: since } = power ?? {};
  if (order && isSwitching({ power }))
    return { tone: PHASES[order.phase].tone, word: DOING[order.action], since: order.ordered_at };
  if (power?.may_flash) return { tone: 'late', word: 'Update in doubt' };
  if (cause) return { tone: 'late', word: CAUSES[cause] };
  const isNews = order?.ended_at && !(since && Date.parse(since) > Date.parse(order.ended_at));
  if (isNews && (order.phase === 'failed' || order.phase === 'unknown')) {
    const { tone, word } = PHASES[order.phase];
    return { tone, word: `Action ${word.toLowerCase()}`, since: order.ended_at };
  }
  if (!state) return { tone: 'unknown', word: 'Unknown' };
  return state === 'on' ? { tone: 'good', word: 'On', since } : { tone: 'off', word: 'Off', since };
}
