// The rules of the first screen that need no browser.

import { expect, test } from 'vitest';
import { actionFor, pageFor, rootOf } from '../src/pages/site/advice';
import { linesOf, timeOf } from '../src/pages/site/hour';
import { detailsOf, needsOf, type Finding } from '../src/pages/site/needs';
import type { Machine } from '../src/site/machine';
import { clock } from '../src/site/words';

const finding = (fields: Partial<Finding>): Finding => ({
  severity: 'warning',
  check: 'disk',
  node: null,
  finding: '',
  meaning: '',
  next: '',
  ...fields,
});

const titles = (findings: Finding[], machines: Machine[] = []) => needsOf(findings, machines).map((it) => it.title);

test('one cause is one line, and what is past is none', () => {
  const cause = 'node `n3` is down';
  const findings = [
    finding({ severity: 'error', check: 'peer', node: 'n3', cause }),
    finding({ severity: 'error', check: 'redundancy', cause }),
    finding({ check: 'alerts', finding: 'minority at 12:00: node n1', past: true }),
    finding({ node: 'n1', finding: '900 MiB are free' }),
    finding({ node: 'n2', finding: '870 MiB are free' }),
    finding({ check: 'unheard', node: 'n3', cause }),
  ];
  expect(titles(findings)).toEqual([cause, 'n1, n2: 900 MiB are free']);
});

test.each<[Partial<Finding>, string | undefined]>([
  [{ check: 'draining', node: 'n1' }, 'endDrain'],
  [{ check: 'certificate', node: 'n1' }, 'renewCertificate'],
  [{ check: 'certificate', kind: 'certificate', key: 'web' }, undefined],
  [{ check: 'clock' }, 'correctTime'],
  [{ check: 'clock', node: 'n1' }, undefined],
  [{ check: 'power' }, 'resume'],
  [{ check: 'power', cause: 'no answer' }, undefined],
  [{ check: 'power', kind: 'machine', key: 'm' }, undefined],
  [{ next: 'run `muster cluster resume`' }, undefined],
])('the finding %j offers %s', (fields, action) => {
  expect(actionFor(finding(fields))).toBe(action);
});

test('a finding leads to where it can be fixed', () => {
  expect(pageFor(finding({ check: 'dns' }), ['objects', 'subnets', 'lab'])).toContain('settings');
  expect(rootOf([finding({ kind: 'machine' }), finding({ kind: 'bootenv' })]).kind).toBe('bootenv');
});

test('an open line shows no raw event', () => {
  const alert = finding({
    check: 'alerts',
    finding: 'node_copied at 12:00',
    cause: 'a copy',
    meaning: 'it was refused',
  });
  expect(needsOf([alert], []).flatMap(detailsOf)).toEqual([{ facts: [], meaning: 'it was refused', next: '' }]);
});

test('a rack that does not boot is one line that names it', () => {
  const machine = (name: string, rack: string, status_flag?: string) =>
    ({
      name,
      uuid: name,
      bootenv: 'live',
      labels: { hall: 'a', rack },
      status_flag,
    }) as unknown as Machine;
  const rack = ['a', 'b', 'c'].map((it) => machine(it, 'r4', 'late'));
  const other = machine('d', 'r5');
  expect(titles([], [...rack, other])).toEqual(['3 machines of `rack=r4` stopped in the middle of a boot']);
  expect(titles([], [other])).toEqual([]);
});

test('merged events say when they began and ended, and a pause parts them', () => {
  const at = (minute: number) => `2026-01-01T10:${minute}:00Z`;
  const entries = [21, 18, 40].map((minute) => ({ at: at(minute), what: 'Installed', whom: `m${minute}` }));
  expect(linesOf(entries).map((it) => [timeOf(it), it.whom])).toEqual([
    [clock(at(40)), ['m40']],
    [`${clock(at(18))}–${clock(at(21))}`, ['m18', 'm21']],
  ]);
});
