// The dry run of a form, before its review.

import type { Fields, Kind } from '../api/types';
import type { Plan } from '../change/plan.svelte';
import { findFaults, type Fault } from './faults';
import { DRY } from './objects';

/**
 * The faults of what was typed, and the object as a node would show it afterwards. That has `SECRET` for more secrets
 * than schemas can name, such as the passwords among BIOS settings.
 */
export async function tryOut(
  { one, key }: Pick<Kind, 'one' | 'key'>,
  typed: Fields,
  planOf: (tried: Fields) => Plan,
  known: Fault[],
): Promise<{ faults: Fault[]; shown: Fields }> {
  let shown: Fields = {};
  async function trial(tried: Fields) {
    const outcome = await planOf(tried).run(DRY);
    shown = (outcome.changes.find((it) => it.kind === one)?.after ?? {}) as Fields;
    return outcome;
  }
  const faults = await findFaults(typed, trial, known, key);
  return { faults, shown };
}
