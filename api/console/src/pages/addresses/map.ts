// What each address of a subnet is used for.

import type { Schema } from '../../api/types';

export type Lease = Pick<Schema['Lease'], 'address' | 'state' | 'free' | 'machine' | 'hostname'>;

export const USES = {
  free: 'Free',
  leased: 'Leased',
  reserved: 'Reserved',
  held: 'Not free yet',
  conflict: 'In conflict',
  outside: 'In no pool',
} as const;

export type Use = keyof typeof USES;

/** NaN if the text is no IPv4 address. */
export function numberOf(address: string): number {
  const parts = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})$/.exec(address.trim())?.slice(1).map(Number);
  return parts?.every((it) => it < 256) ? parts.reduce((sum, it) => sum * 256 + it) : NaN;
}

export const addressOf = (number: number) => [24, 16, 8, 0].map((it) => (number >>> it) & 255).join('.');

export interface Range {
  first: number;
  size: number;
}

/** A network, `FIRST-LAST`, or one address. */
export function rangeOf(text: string): Range {
  const [address = '', prefix] = text.split('/');
  if (prefix) {
    const size = 2 ** (32 - Number(prefix));
    return { first: Math.floor(numberOf(address) / size) * size, size };
  }
  const [first = NaN, last = first] = text.split('-').map(numberOf);
  return { first, size: last - first + 1 };
}

export const has = ({ first, size }: Range, number: number) => number >= first && number < first + size;

/** The uses of the addresses that are not simply free or in no pool. */
export function usesOf(leases: Iterable<Lease>, reserved: string[]): Map<number, Use> {
  const uses = new Map<number, Use>(reserved.map((it) => [numberOf(it), 'reserved']));
  for (const { address, state, free } of leases) {
    const number = numberOf(address);
    if (state === 'declined' && !free) uses.set(number, 'conflict');
    else if (!free && !uses.has(number)) uses.set(number, state === 'bound' ? 'leased' : 'held');
  }
  return uses;
}

/** How many addresses of a range have each use. It takes no longer for a large range. */
export function countsOf(range: Range, pools: Range[], uses: Iterable<[number, Use]>): Record<Use, number> {
  const shared = (it: Range) =>
    Math.max(Math.min(it.first + it.size, range.first + range.size) - Math.max(it.first, range.first), 0);
  const free = pools.reduce((sum, it) => sum + shared(it), 0);
  const counts = { free, leased: 0, reserved: 0, held: 0, conflict: 0, outside: range.size - free };
  for (const [number, use] of uses) {
    if (!has(range, number)) continue;
    counts[use]++;
    counts[pools.some((it) => has(it, number)) ? 'free' : 'outside']--;
  }
  return counts;
}

export const poolsOf = ({ pools, classes }: Schema['Subnet']) =>
  [pools, ...(classes ?? []).map((it) => it.pools)].flatMap((it) => it ?? []).map(rangeOf);
