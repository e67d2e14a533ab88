// The plan that forgets MACs and serials which machines once had.

import { call } from '../../api/request';
import type { Schema } from '../../api/types';
import { as, nothing, type Outcome, type Plan, type Run } from '../../change/plan.svelte';
import { command, number, some } from '../../site/words';

type Selection = Schema['MarksToForget'];

const request = (body: Selection, how: Run) =>
  call<Schema['ForgottenMarks']>(as({ method: 'POST', path: '/marks/forget', body }, how));

async function preview(selection: Selection, how: Run): Promise<Outcome> {
  const { forgotten, remaining, discovered } = await request(selection, how);
  const selected = forgotten + remaining;
  if (!selected) return { ...nothing(), notes: ['No former MAC or serial matches.'] };
  return {
    ...nothing(),
    done: [selection.machine],
    notes: [`MACs and serials to forget: ${number(selected)}`],
    warnings: discovered.length ? [`A rule may then install these discovered machines: ${some(discovered)}`] : [],
  };
}

/** One request forgets only a limited number. */
async function forgetAll(selection: Selection, how: Run): Promise<Outcome> {
  let answer = await request(selection, how);
  while (answer.remaining) answer = await request(selection, how);
  return { ...nothing(), done: [selection.machine] };
}

export function forgetMarks(selection: Selection): Plan {
  const flags = [];
  if (selection.removed_by) flags.push(`--removed-by=${selection.removed_by}`);
  if (selection.resume_rules) flags.push('--resume-rules');
  return {
    title: `Forget the former MACs and serials of ${selection.machine}`,
    did: () => `Forgot the former MACs and serials of ${selection.machine}`,
    verb: 'Forget',
    command: command('machines', 'forget-marks', selection.machine, ...flags),
    danger: 'Discovery rules may then install a machine that has one of these MACs and serials.',
    run: (how) => (how.isDry ? preview(selection, how) : forgetAll(selection, how)),
  };
}
