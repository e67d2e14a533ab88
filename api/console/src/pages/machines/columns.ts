// The columns of the list of machines.

import type { Snippet } from 'svelte';
import type { Column } from '../../parts/table';
import { serialOf, type Detailed } from '../../site/filter';
import { joined } from '../../site/hardware';
import { LEVELS, lookOf } from '../../site/health';
import { addressesOf, STATES, detailOf, installedOs, stateOf, statesOf, statusOf, usesOf } from '../../site/machine';
import { powerOf } from '../../site/power';
import { CLAIMS } from '../pools/columns';

type Cells = Record<'name' | 'state' | 'since' | 'power' | 'health' | 'macs' | 'labels', Snippet<[Detailed]>>;

/** The room for " · locked", for an age, and for a state with its detail. */
const LOCKED_WIDTH = 9;
const SINCE_WIDTH = 8;
const STATE_WIDTH = 20;
const POWER_WIDTH = 20;
const HEALTH_WIDTH = 10;
const URGENCY = Object.keys(STATES);

export const pairsOf = ({ labels }: Detailed) => Object.entries(labels ?? {}).map((pair) => pair.join('='));

/** Of a machine at rest, the list says who uses it. Its OS has a column of its own. */
export function listedDetail(machine: Detailed): string {
  const { text } = detailOf(machine);
  if (stateOf(machine) === 'installing') return machine.status_reason ?? text;
  if (!['installed', 'diskless', 'erased', 'cleared', 'unknown', 'netboot'].includes(stateOf(machine))) return text;
  return (
    usesOf(machine).join(', ').replaceAll('`', '') ||
    ([installedOs(machine), machine.disk?.bootenv].includes(text) ? '' : text)
  );
}

const EXTRAS: Column<Detailed>[] = [
  { id: 'description', title: 'Description', text: (it) => it.description },
  { id: 'addresses6', title: 'IPv6 addresses', text: (machine) => machine.addresses6?.join(' '), isMono: true },
  { id: 'subnet', title: 'Subnet', text: (it) => it.subnet },
  { id: 'locked', title: 'Lock', text: (it) => it.locked && (it.locked.reason || 'locked') },
  { id: 'controller', title: 'BMC', text: (it) => it.bmc?.address, isMono: true },
  { id: 'uuid', title: 'UUID', text: (it) => it.uuid, isMono: true },
  { id: 'model', title: 'Model', text: (it) => joined([it.hardware?.vendor, it.hardware?.model], ' ') },
  { id: 'serial', title: 'Serial', text: serialOf, isMono: true },
  { id: 'processor', title: 'Processor', text: (it) => it.hardware?.processor },
  { id: 'arch', title: 'Architecture', text: (it) => it.hardware?.arch },
  { id: 'cores', title: 'Cores', text: (it) => it.hardware?.cores || undefined },
  { id: 'memory', title: 'Memory (GiB)', text: (it) => it.hardware?.memory_gb || undefined },
];

/** What the machines of a site have, as far as it decides about columns. */
export interface Traits {
  hasPower: boolean;
  hasPools: boolean;
  hasHealth: boolean;
  hasFaults: boolean;
  /** The length of the longest name of a locked machine. */
  lockedLength: number;
}

export function columnsOf(cells: Cells, traits: Traits): Column<Detailed>[] {
  const { hasPower, hasPools, hasHealth, hasFaults, lockedLength } = traits;
  return [
    { id: 'name', title: 'Name', text: (it) => it.name, cell: cells.name, width: lockedLength + LOCKED_WIDTH },
    {
      id: 'state',
      title: 'Status',
      csvTitle: 'State',
      text: (machine) => STATES[statusOf(machine)].word,
      order: (it) => URGENCY.indexOf(stateOf(it)),
      cell: cells.state,
      wholeText: (machine) =>
        joined([...statesOf(machine).map((state) => STATES[state].word), listedDetail(machine)], ' · '),
      width: STATE_WIDTH,
    },
    {
      id: 'since',
      title: 'Since',
      text: (it) => detailOf(it).since,
      cell: cells.since,
      isTime: true,
      width: SINCE_WIDTH,
      isWide: true,
    },
    {
      id: 'power',
      title: 'Power',
      text: (it) => it.bmc && powerOf(it.power).word,
      cell: cells.power,
      width: POWER_WIDTH,
      isWide: true,
      isExtra: !hasPower,
    },
    {
      id: 'health',
      title: 'Health',
      text: ({ health }) => lookOf(health?.status)?.word,
      order: ({ health }) => health && LEVELS.findIndex(({ level }) => level === health.status),
      cell: cells.health,
      width: HEALTH_WIDTH,
      isExportedLast: true,
      isWide: !hasFaults,
      isExtra: !hasHealth,
    },
    { id: 'address', title: 'Address', text: (machine) => addressesOf(machine)[0], isMono: true },
    { id: 'mac', title: 'MAC', text: (it) => it.macs?.join(' '), cell: cells.macs, isMono: true, isWide: true },
    { id: 'os', title: 'OS', text: installedOs, isWide: true },
    { id: 'bootenv', title: 'Boots', text: (it) => it.bootenv, isWide: true },
    ...(hasPools ? CLAIMS : []),
    ...EXTRAS.map((it) => ({ ...it, isExtra: true })),
    { id: 'labels', title: 'Labels', text: (it) => pairsOf(it).join('|'), cell: cells.labels, isWide: true },
  ];
}
