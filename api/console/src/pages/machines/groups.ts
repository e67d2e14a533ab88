// What the list of machines can be grouped by.

import type { Column } from '../../parts/table';
import { poolOf } from '../../site/claims';
import { STATES, statusOf, type Machine } from '../../site/machine';
import { compareNames } from '../../site/words';

const URGENCY = Object.keys(STATES);

const BUILT_IN: Column<Machine>[] = [
  {
    id: 'status',
    title: 'Status',
    text: (machine) => STATES[statusOf(machine)].word,
    order: (machine) => URGENCY.indexOf(statusOf(machine)),
  },
  { id: 'pool', title: 'Pool', text: (machine) => poolOf(machine.claim) },
];

const byLabel = (name: string): Column<Machine> => ({
  id: `labels.${name}`,
  title: name,
  text: ({ labels }) => (labels && Object.hasOwn(labels, name) ? labels[name] : undefined),
});

export function groupingsOf(machines: Machine[]): Column<Machine>[] {
  const names = new Set(machines.flatMap((machine) => Object.keys(machine.labels ?? {})));
  return [...BUILT_IN, ...[...names].sort(compareNames).map(byLabel)];
}
