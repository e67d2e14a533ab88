// What needs a person now: one line for each cause, from the findings of the doctor and the states of machines.

import type { Schema } from '../../api/types';
import { flagOf, statusOf, type Machine } from '../../site/machine';
import { powerOf } from '../../site/power';
import { count, groupBy, some } from '../../site/words';

export type Finding = Schema['Finding'];

export interface Need {
  /** It stays the same while the numbers in the title change, so that an open line stays open. */
  id: string;
  title: string;
  severity: Finding['severity'];
  /** The worst first. */
  findings: [Finding, ...Finding[]];
  /** The search for its machines, if it is about several. */
  search?: string;
}

const SEVERITIES = ['error', 'warning', 'note'];

const OF_MACHINES = [
  {
    search: 'is:failed',
    holds: (machine: Machine) => statusOf(machine) === 'failed',
    severity: 'error',
    what: 'failed',
    meaning: 'an install, an erase or a workflow of a pool has not succeeded on such a machine',
    next: 'read why on its page, fix the cause, and try again',
  },
  {
    search: 'is:late',
    holds: (machine: Machine) => flagOf(machine) === 'late',
    severity: 'warning',
    what: 'stopped in the middle of a boot',
    meaning: 'no node has heard from such a machine for too long',
    next: 'see its last step, then its console',
  },
  {
    search: 'is:power-trouble',
    // A BMC that cannot be used has a finding of the doctor.
    holds: (it: Machine) => powerOf(it.power).tone === 'failed',
    severity: 'warning',
    what: 'had a power action fail',
    meaning: 'the last power action of such a machine has failed',
    next: 'read why on its page, and try again',
  },
] as const;

/** The label that sets these machines apart best, such as their rack. */
function sharedLabel(machines: Machine[], all: Machine[]): string | undefined {
  const having = (among: Machine[], [name, value]: [string, string]) =>
    among.filter((it) => it.labels?.[name] === value).length;
  const labels = Object.entries(machines[0]?.labels ?? {});
  const shared = labels.filter((it) => having(machines, it) === machines.length && having(all, it) < all.length);
  return shared.sort((one, other) => having(all, one) - having(all, other))[0]?.join('=');
}

function ofMachines(all: Machine[]): Need[] {
  return OF_MACHINES.flatMap(({ search, holds, severity, what, meaning, next }): Need[] => {
    const machines = all.filter(holds);
    const names = machines.map((it) => it.name);
    if (!names.length) return [];
    const finding = { check: 'machines', node: null, severity, meaning, next, finding: `${what}: ${some(names, 20)}` };
    if (names.length === 1) {
      const findings: Need['findings'] = [{ ...finding, kind: 'machine', key: names[0] }];
      return [{ id: search, title: `machine \`${names[0]}\` ${what}`, severity, findings }];
    }
    const label = sharedLabel(machines, all);
    const title = `${count(names.length, 'machine')}${label ? ` of \`${label}\`` : ''} ${what}`;
    return [{ id: search, title, severity, findings: [finding], search }];
  });
}

/** What is the same on several nodes but for its figures, such as the free space of a disk, has one cause too. */
const causeOf = (it: Finding) =>
  it.cause ?? (it.node ? `${it.check} ${it.meaning} ${withoutFigures(it.finding)}` : it.finding);

const withoutFigures = (text: string) => text.replace(/(?<![\w.])\d+(?![\w.])/g, '');

function ofDoctor(all: Finding[]): Need[] {
  // The lines about machines come from their live states, and lead to a search.
  const present = all.filter((it) => !it.past && it.check !== 'machines');
  return groupBy(present, causeOf).flatMap(([cause, [first, ...others]]): Need[] => {
    if (!first) return [];
    const nodes = [...new Set([first, ...others].flatMap((it) => it.node ?? []))];
    const title = first.cause ?? (nodes.length ? `${some(nodes)}: ${first.finding}` : first.finding);
    const isOfControllers = first.check === 'power' && Boolean(first.cause);
    const search = isOfControllers ? 'is:power-trouble' : undefined;
    const id = isOfControllers ? first.next : first.check === 'pools' ? `pool ${first.key}` : cause;
    return [{ id, title, severity: first.severity, findings: [first, ...others], search }];
  });
}

/** The worst first. Among equals the doctor comes first, and it begins with the nodes. */
export function needsOf(findings: Finding[], machines: Machine[]): Need[] {
  const rank = (it: Need) => SEVERITIES.indexOf(it.severity);
  return [...ofDoctor(findings), ...ofMachines(machines)].sort((one, other) => rank(one) - rank(other));
}

/** What an open line says. Findings with the same advice stand together, and an alert is not shown as its event. */
export function detailsOf({ findings }: Need) {
  const said = (it: Finding) => (it.check === 'alerts' ? [] : [it.node ? `${it.node}: ${it.finding}` : it.finding]);
  return groupBy(findings, (it) => it.meaning).map(([meaning, alike]) => ({
    facts: [...new Set(alike.flatMap(said))],
    meaning,
    next: alike[0]?.next ?? '',
  }));
}
