// What a machine is in its pool. The console says «claimed», because a machine that is «held» waits at its boot.

import type { Schema } from '../api/types';
import type { Tone } from './machine';

export type Pooled = Schema['PooledMachine'];

/** `is` is the word that finds such machines, after `is:`. */
const PHASES = new Map<string, { tone: Tone; word: string; is: string }>([
  ['free', { tone: 'good', word: 'Free', is: 'free' }],
  ['held', { tone: 'off', word: 'Claimed', is: 'claimed' }],
  ['releasing', { tone: 'busy', word: 'Being released', is: 'releasing' }],
  ['release_failed', { tone: 'failed', word: 'Release failed', is: 'release-failed' }],
  ['withdrawn', { tone: 'off', word: 'Withdrawn', is: 'withdrawn' }],
]);

/** A newer node may know more phases. */
export function lookOf({ phase, preparing, why }: Pooled): { tone: Tone; word: string } {
  if (preparing) return why ? { tone: 'failed', word: 'Preparation failed' } : { tone: 'busy', word: 'Being prepared' };
  return PHASES.get(phase) ?? { tone: 'unknown', word: phase };
}

/** The phase that a word of a search means, if any. */
export const phaseOfWord = (word: string) => [...PHASES].find(([, it]) => `is:${it.is}` === word)?.[0];

/** Who holds it now. A release still names the former holder. */
export const holderOf = (pooled?: Pooled | null) => (pooled?.phase === 'held' ? pooled.holder : undefined);

export const poolOf = (pooled?: Pooled | null) => (pooled?.phase === 'withdrawn' ? undefined : pooled?.pool);

export const isReleasable = ({ phase }: Pooled) => phase === 'held' || phase === 'release_failed';

/** The claim that holds the claimed ones of these machines, if there is exactly one. */
export function onlyClaim(items: Pooled[]) {
  const [first, ...others] = items.filter(holderOf);
  if (!first?.holder) return undefined;
  const { pool, holder, user, expires_at: expiresAt } = first;
  return others.every((other) => other.pool === pool && other.holder === holder)
    ? { pool, holder, user, expiresAt }
    : undefined;
}
