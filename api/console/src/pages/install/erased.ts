// Nodes name the very disks that an order erases, if they know the hardware of its machine.

import type { Schema } from '../../api/types';
import type { Outcome } from '../../change/plan.svelte';
import { groupBy } from '../../site/words';

/** Descriptions of disks, each with its machines. */
export type Erased = [string, string[]][];

/** Only the machines that a dry run would install: none that it skips or refuses. */
export function onlyInstalled(described: Erased, { done }: Pick<Outcome, 'done'>): Erased {
  const installed = new Set(done);
  return described.map(([words, names]) => [words, names.filter((name) => installed.has(name))]);
}

/** Puts the disks that a dry run names in place of what the param says. */
export function withKnownDisks(described: Erased, changes: Schema['Difference'][]): Erased {
  const orders = changes.filter((it) => it.kind === 'install');
  const known = new Map(orders.map((it) => [it.key, it.after?.erases as string[] | undefined]));
  const all = described.flatMap(([words, names]) =>
    names.map((name) => {
      const disks = known.get(name)?.map((it) => `the disk ${it}`);
      return { name, words: disks?.join(' and ') || words };
    }),
  );
  return groupBy(all, (it) => it.words).map(([words, same]) => [words, same.map((it) => it.name)]);
}
