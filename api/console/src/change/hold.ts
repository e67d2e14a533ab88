// Holds every plan to its review, in three ways that need nothing from the plan:
// - Before the write, the dry run is repeated, and must show the same.
// - Nodes refuse a write whose objects have changed since the review (`unchanged_since`).
// - Nodes refuse a write that would erase other disks than the review has shown (`reviewed`).

import kinds from 'virtual:kinds';
import { toJson } from '../api/json';
import { problemOf, send } from '../api/request';
import type { Schema } from '../api/types';
import { written } from '../edit/objects';
import { isFailure, type Outcome, type Plan, type Run } from './plan.svelte';

export type Options = Pick<Run, 'force' | 'overridden'>;

/** What a person is shown, and confirms. */
export interface Shown {
  outcome: Outcome;
  options: Options;
  /** A revision from before the dry run. */
  since: number;
}

/** A review no longer holds, and nothing was written. */
export class Outdated extends Error {
  /** Which objects have changed, as far as the nodes have said that. */
  readonly causes: string[];

  constructor(refused: { reason: string; code?: string }[]) {
    super('The plan has changed, so nothing was done.');
    this.causes = [...new Set(refused.filter(({ code }) => code === 'plan_changed').map(({ reason }) => reason))];
  }
}

export async function rehearse(plan: Plan, options: Options): Promise<Shown> {
  const since = Number((await send({ path: '/whoami' })).headers.get('muster-revision'));
  return { outcome: await plan.run({ ...options, isDry: true }), options, since };
}

/** Throws `Outdated`, unless the review still holds. If a change comes amid many writes, the later ones are refused. */
export async function carryOut(plan: Plan, shown: Shown): Promise<Outcome> {
  const { outcome, options, since } = shown;
  await verify(plan, shown);
  // Only a change that a dry run confirms opens the review again. Otherwise it could open for ever.
  const result = await plan
    .run({ ...options, isDry: false, since, only: new Set(outcome.done), reviewed: outcome.effects })
    .catch(async (error: unknown) => {
      if (isOutdated(problemOf(error))) await verify(plan, shown);
      throw error;
    });
  if (!result.done.length && result.refused.some(isOutdated)) await verify(plan, shown);
  return result;
}

async function verify(plan: Plan, { outcome, options, since }: Shown) {
  const again = await plan.run({ ...options, isDry: true, since }).catch((error: unknown) => {
    const problem = problemOf(error);
    // The review has passed, so a refusal means that something has changed.
    throw isFailure(problem) ? error : new Outdated([{ reason: problem.detail, code: problem.code }]);
  });
  if (promises(again) !== promises(outcome)) throw new Outdated(again.refused);
}

export const isOutdated = ({ code }: { code?: string }) => code === 'plan_changed' || code === 'stale';

/** What a review says will happen. The words of warnings are left out, because they may have the time or count leases. */
function promises({ done, changes, effects = [], hurts = [], notes, danger, job, basis }: Outcome): string {
  const sorted = (items: unknown[]) => items.map((it) => toJson(it)).sort();
  const lost = effects.map(({ machine, effect, digest, erases }) => [machine, effect, digest, erases]);
  const disks = (job?.preview ?? []).map(({ machine, disks }) => [machine, disks]);
  return toJson([
    [done, changes.map(essence), lost, disks].map(sorted),
    hurts.length,
    notes,
    danger,
    job?.steps,
    basis,
  ]);
}

/** A change, with what it is made to. Of its new values, only those that people write are the same in each dry run. */
function essence({ kind, key, result, fields, before, after }: Schema['Difference']) {
  const changed = new Set(fields.map((it) => it.split('.')[0]));
  // Nodes poll BMCs, so the power of a machine changes by itself.
  const replaced = Object.entries(before ?? {}).filter(([name]) => kind !== 'power' || changed.has(name));
  const ofObject = kinds.find(({ one }) => one === kind);
  return [kind, key, result, fields, replaced, ofObject && after && written(ofObject, { ...after, uuid: undefined })];
}
