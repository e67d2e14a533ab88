// Which disks an install erases, as its dry run says.

import type { Schema } from '../../api/types';
import type { Outcome } from '../../change/plan.svelte';
import { groupBy } from '../../site/words';

const HIDDEN = 'the disks that its params choose';

/** Descriptions of disks, each with its machines. Those that the dry run skips or refuses are left out. */
export function erasedDisks({ done, changes }: Pick<Outcome, 'done' | 'changes'>): [string, string[]][] {
  const installs = changes.filter((it) => it.kind === 'install');
  const byName = new Map(installs.map((it) => [it.key, it.after as Schema['Install'] | undefined]));
  const wordsOf = (name: string) => {
    const { erases = [], chosen_disks } = byName.get(name) ?? {};
    return erases.map((it) => `the disk ${it}`).join(' and ') || (chosen_disks ?? HIDDEN);
  };
  return groupBy(done, wordsOf);
}
