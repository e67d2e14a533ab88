// The columns that say who holds a machine, and since when.

import type { Column } from '../../parts/table';
import { holderOf, lookOf, poolOf, type Pooled } from '../../site/claims';
import type { Machine } from '../../site/machine';
import { to } from '../../site/route.svelte';
import { session } from '../../site/session.svelte';

const linkOf = (it: Pooled) =>
  session.may('read', 'machines', { name: it.machine }) ? to(['machines', it.machine]) : undefined;

/** For the page of pools. */
export const POOLED: Column<Pooled>[] = [
  { id: 'machine', title: 'Machine', text: (it) => it.machine, link: linkOf },
  { id: 'pool', title: 'Pool', text: (it) => it.pool, isWide: true },
  { id: 'state', title: 'State', text: (it) => lookOf(it).word },
  { id: 'holder', title: 'Holder', text: (it) => it.holder },
  { id: 'user', title: 'User', text: (it) => it.user, isWide: true },
  { id: 'since', title: 'Since', text: (it) => it.since, isTime: true },
  { id: 'expires', title: 'Expires', text: (item) => item.expires_at, isTime: true, isWide: true },
  { id: 'why', title: 'Reason', text: (it) => it.why, isWide: true },
];

/** For the list of machines. */
export const CLAIMS: Column<Machine>[] = [
  { id: 'pool', title: 'Pool', text: (it) => poolOf(it.claim), isWide: true },
  {
    id: 'holder',
    title: 'Holder',
    text: ({ claim }) => claim && (holderOf(claim) ?? `(${lookOf(claim).word.toLowerCase()})`),
    isWide: true,
  },
  {
    id: 'claimed',
    title: 'Claimed',
    text: ({ claim }) => (holderOf(claim) ? claim?.since : undefined),
    isTime: true,
    isWide: true,
  },
];
