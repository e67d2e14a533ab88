// Holds every plan to its review, in three ways that need nothing from the plan:
// - Before the write, the dry run is repeated, and must show the same.
// - Nodes refuse a write whose objects have changed since the review (`unchanged_since`).
// - Nodes refuse a write that would erase other disks than the review has shown (`reviewed`).

import { isMap } from '../api/fields';
import { toJson } from '../api/json';
import { problemOf, send } from '../api/request';
import type { Schema } from '../api/types';
import { nothing, type Outcome, type Plan, type Run } from './plan.svelte';

export type Options = Pick<Run, 'force' | 'overridden'>;

/** What a person is shown, and confirms. */
export interface Shown {
  outcome: Outcome;
  options: Options;
  /** A revision from before the dry run. */
  since: number;
}

export async function rehearse(plan: Plan, options: Options): Promise<Shown> {
  const since = Number((await send({ path: '/whoami' })).headers.get('muster-revision'));
  return { outcome: await plan.run({ ...options, isDry: true }), options, since };
}

/** Carries a plan out as far as its review still holds. Of a plan with many writes, some may be done although it is outdated. */
export async function carryOut(plan: Plan, { outcome, options, since }: Shown) {
  try {
    const again = await plan.run({ ...options, isDry: true, since });
    if (promises(again) !== promises(outcome)) return outdated();
  } catch (error) {
    // The review has passed, so a refusal means that something has changed. The next review says what.
    if ((problemOf(error).status ?? 0) >= 500) throw error;
    return outdated();
  }
  try {
    const only = new Set(outcome.done);
    const written = await plan.run({ ...options, isDry: false, since, only, reviewed: outcome.effects });
    return { isOutdated: written.refused.some(isOutdated), written };
  } catch (error) {
    if (isOutdated(problemOf(error))) return outdated();
    throw error;
  }
}

const outdated = () => ({ isOutdated: true, written: nothing() });

export const isOutdated = ({ code }: { code?: string }) => code === 'plan_changed' || code === 'stale';

/** What a review says will happen. Its warnings and the new values are left out, because they may have the present time. */
export function promises({ done, changes, effects = [], notes, hurts, danger, job }: Outcome): string {
  const sorted = (items: unknown[]) => items.map((it) => toJson(it)).sort();
  const lost = effects.map(({ machine, effect, digest }) => [machine, effect, digest]);
  return toJson([sorted(done), sorted(changes.map(replaced)), sorted(lost), notes, hurts, danger, job?.steps]);
}

/** A change, with the values that it replaces. */
function replaced({ kind, key, result, fields, before }: Schema['Difference']) {
  const changed = new Set(fields.map((it) => it.split('.')[0]));
  const values = Object.entries(isMap(before) ? before : {});
  return [kind, key, result, fields, values.filter(([name]) => result === 'deleted' || changed.has(name))];
}
