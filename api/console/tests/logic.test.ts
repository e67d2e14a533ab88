// The rules of the console that need no browser.

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { causesOf } from '../src/change/reasons';
import { fieldOf } from '../src/edit/form';
import { changedValues } from '../src/edit/parts';
import { countsOf, rangeOf, usesOf } from '../src/pages/addresses/map';
import { abandoned } from '../src/pages/content/abandoned';
import { erasedDisks } from '../src/pages/install/erased';
import { columnsOf, commandOf, outcomeOf } from '../src/pages/sheet/sheet';
import { laneOf } from '../src/pages/lane';
import { labelsOf } from '../src/change/labels';
import { filtered } from '../src/site/filter';
import { factsOf, portsOf, type Hardware } from '../src/site/hardware';
import { mayChangeFlag, type Machine, type Step } from '../src/site/machine';
import { powerChange, powerOf, type Power } from '../src/site/power';
import { Permissions } from '../src/site/permissions';
import { command, withInput } from '../src/site/words';

const machine = (name: string, more: object = {}) =>
  ({ name, uuid: name.padEnd(36, '0'), macs: [], bootenv: 'local', ...more }) as Machine;
const at = (secs: number) => new Date(secs * 1000).toISOString();
const step = (fact: Step['fact'], secs: number) => ({ fact, at: at(secs), times: 1 }) as Step;

const SITE = [
  machine('n02', { macs: ['52:54:00:ab:cd:ef'], address: '10.0.0.1', labels: { rack: 'r1', owner: 'Web Team' } }),
  machine('n10', { address: '10.0.0.17', labels: { rack: 'r12' }, locked: {}, power: { state: 'off' } }),
  machine('n11.example.org', { install: { phase: 'failed' } }),
];

test.each([
  ['N1', 'n10 n11.example.org'],
  ['52-54-00-AB-CD-EF', 'n02'],
  ['5254.00ab.cdef', 'n02'],
  ['abcdef', 'n02'],
  ['10.0.0.1', 'n02'],
  ['10.0.0.', 'n02 n10'],
  ['rack=r1', 'n02'],
  ['labels.rack=r1*', 'n02 n10'],
  ['rack!=r1', 'n10 n11.example.org'],
  ['owner="web team"', 'n02'],
  ['n[01-10]', 'n02 n10'],
  ['is:failed', 'n11.example.org'],
  ['is:locked, rack=r12', 'n10'],
  ['is:off', 'n10'],
  ['is:on', ''],
  ['constructor=*', ''],
  ['(*[', ''],
  ['01-52-54-00-ab-cd-ef', 'n02'],
  ['52:54:0:ab:cd:ef', 'n02'],
  ['rack = r1', 'n02'],
  ['n02, N10 n99', 'n02 n10'],
  ['n02 10.0.0.17 rack=r12', 'n10'],
])('the search %s finds %s', (text, names) => {
  expect(
    filtered(SITE, text)
      .map((it) => it.name)
      .join(' '),
  ).toBe(names);
});

test('labels are read from lines, side by side and in quotes', () => {
  expect(labelsOf('a=1 b="x y=z", c- \nowner = Web Team\n\nd-')).toEqual({
    a: '1',
    b: 'x y=z',
    c: null,
    owner: 'Web Team',
    d: null,
  });
  expect(() => labelsOf('rack')).toThrow('neither');
});

test('the flag is read again after a stall and after the step that ends it', () => {
  const [stall, file] = [step('stalled', 900), step('file', 901)];
  expect(mayChangeFlag(machine('m', {}), stall)).toBe(true);
  expect(mayChangeFlag(machine('m', { steps: [stall] }), file)).toBe(true);
  expect(mayChangeFlag(machine('m', { status_flag: 'late' }), file)).toBe(true);
  expect(mayChangeFlag(machine('m', { steps: [step('kernel', 1)] }), file)).toBe(false);
});

test('a lane has the last attempt of an install, and not the boot from the disk after it', () => {
  const attempt = (secs: number) => [
    step('offered', secs),
    step('script', secs + 2),
    step('kernel', secs + 3),
    step('reported', secs + 10),
  ];
  const steps = [...attempt(0), ...attempt(100), step('install', 400), step('offered', 460), step('script', 462)];
  const lane = laneOf(machine('m', { steps, install: { phase: 'installed' } }), 1e6);
  expect(lane.map((it) => `${it.phase} ${it.to / 1000}`)).toEqual(['network 2', 'files 3', 'files 10', 'system 300']);
});

test('a shell gets each word and text of a command as it is', () => {
  const words = ["it's", '$(id)', '`id`', 'a b', '*', '', 'a\nb', '!x'];
  const text = '$HOME\nEND\n';
  const script = `muster() { printf '%s|' "$@"; cat; }\n${withInput(command(...words), text)}`;
  expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(`${words.join('|')}|${text}`);
});

test('a form gives only what was changed, with the types of the schema and the spelling of numbers', () => {
  const fields = [
    fieldOf('kept', { type: 'string' }, 'old'),
    fieldOf('gone', { type: 'string' }, 'old'),
    fieldOf('secs', { type: ['integer', 'null'] }, null),
    fieldOf('flag', { type: 'boolean' }, undefined),
    fieldOf('list', { type: 'array', items: { type: 'string' } }, []),
    fieldOf('disk', {}, undefined),
  ];
  const texts = {
    kept: 'old',
    gone: ' ',
    secs: '60',
    flag: 'false',
    list: 'a\r\n\r\n b ',
    disk: '{wwn: 0x50, version: 1.10, id: 7}',
  };
  const values = {
    gone: undefined,
    secs: 60,
    flag: false,
    list: ['a', 'b'],
    disk: { wwn: '0x50', version: '1.10', id: 7 },
  };
  expect(changedValues(fields, texts).values).toStrictEqual(values);
  expect(changedValues(fields, { disk: '{a: [' }).faults[0]?.text).toContain('not valid YAML');
});

test('each address of a subnet is counted once', () => {
  const lease = (last: number, state: 'bound' | 'released' | 'declined', free = false) => ({
    address: `10.0.0.${last}`,
    state,
    free,
  });
  const leases = [
    lease(5, 'bound'),
    lease(100, 'bound'),
    lease(101, 'released'),
    lease(102, 'declined'),
    lease(103, 'released', true),
  ];
  const counts = countsOf(
    rangeOf('10.0.0.0/24'),
    [rangeOf('10.0.0.100-10.0.0.109')],
    usesOf(leases as never, ['10.0.0.5']),
  );
  expect(counts).toEqual({ free: 7, leased: 1, reserved: 1, held: 1, conflict: 1, outside: 245 });
});

test('a cause that several machines have is said once', () => {
  const refused = ['a', 'b'].map((key) => ({
    key,
    reason: `machine \`${key}\` could not boot:\n  - no key\n  - run \`muster x --machine ${key}\`\nfix these`,
  }));
  expect(causesOf(refused)).toEqual([
    { text: 'no key', keys: ['a', 'b'], alike: [] },
    { text: 'run `muster x --machine a`', keys: ['a'], alike: ['b'] },
  ]);
});

test('a permission that is limited allows only the objects that a node has named', () => {
  const permissions = new Permissions();
  permissions.take([{ kind: 'machines', on_all: ['read'], on_some: { install: ['m1'] } }]);
  const verbsOn = (name?: string) =>
    (['read', 'install', 'write'] as const).filter((verb) =>
      permissions.allow(verb, 'machines', name ? { name } : undefined),
    );
  expect([verbsOn('m1'), verbsOn('m2'), verbsOn()]).toEqual([['read', 'install'], ['read'], ['read', 'install']]);
});

test.each([
  [undefined, 'Unknown'],
  [{ state: 'on', order: { action: 'on', phase: 'done', ended_at: at(9) } }, 'On'],
  [{ state: 'on', cause: 'unreachable' }, 'No answer'],
  [{ state: 'on', cause: 'unreachable', order: { action: 'off', phase: 'waiting' } }, 'Powering off'],
  [{ state: 'on', seen_at: at(1), order: { action: 'reset', phase: 'unknown', ended_at: at(9) } }, 'Action in doubt'],
  [{ state: 'off', seen_at: at(9), order: { action: 'on', phase: 'failed', ended_at: at(9) } }, 'Action failed'],
  [{ state: 'on', seen_at: at(20), order: { action: 'on', phase: 'failed', ended_at: at(9) } }, 'On'],
])('the power %j reads as %s', (power, word) => {
  expect(powerOf(power as Power).word).toBe(word);
});

test('a review tells a new order from a cancelled one, and from one that had ended before', () => {
  const [open, cancelled] = ['waiting', 'cancelled'].map(
    (phase) => ({ order: { id: 1, action: 'off', phase } }) as Power,
  );
  expect([powerChange(null, open), powerChange(open, cancelled), powerChange(cancelled, cancelled)]).toEqual([
    'power action to be requested: off',
    'power action to be cancelled: off',
    'power state to be forgotten',
  ]);
});

test('what a machine does not say of itself is left out', () => {
  const cards = [
    { switch: '', port: '' },
    { switch: 'tor', port: '7' },
  ];
  const hardware = {
    vendor: '',
    model: 'R750',
    serial: '',
    sockets: 2,
    processor: 'Xeon',
    cores: 0,
    memory_gb: 0,
    cards,
  };
  expect(Object.fromEntries(factsOf(hardware as Hardware))).toEqual({ Model: 'R750', Processors: '2 × Xeon' });
  expect(portsOf(hardware as Hardware)).toBe('tor 7');
});

test('the erased disks are those of the dry run, for the machines that it would install', () => {
  const changes = [
    { kind: 'install', key: 'a', after: { erases: ['sda', 'sdb'] } },
    { kind: 'power', key: 'a', after: {} },
    ...['b', 'c', 'skipped'].map((key) => ({ kind: 'install', key, after: { chosen_disks: 'the only disk' } })),
  ];
  expect(erasedDisks({ done: ['a', 'b', 'c'], changes: changes as never })).toEqual([
    ['the disk sda and the disk sdb', ['a']],
    ['the only disk', ['b', 'c']],
  ]);
});

test('the meanings of columns are read from lines', () => {
  expect(columnsOf(' Mgmt IP = bmc.address\r\n\na=b=ignore')).toEqual({ 'Mgmt IP': 'bmc.address', 'a=b': 'ignore' });
  expect(() => columnsOf('Mgmt IP')).toThrow('HEADER=FIELD');
});

test('the command of an import has no password', () => {
  const sheet = { file: '', columns: { 'Mgmt IP': 'ignore' }, bmc_user: 'root', bmc_password: 'herons' };
  expect(commandOf('-r.csv', sheet)).toBe(
    "muster machines import ./-r.csv '--column=Mgmt IP=ignore' --bmc-user=root --bmc-password-file FILE",
  );
});

test('a row that is skipped is told as refused, and not as done', () => {
  const rows = ['created', 'unchanged', 'skipped'].map((result, row) => ({ row, result, key: result, detail: 'why' }));
  expect(outcomeOf(rows as never)).toMatchObject({
    done: ['created'],
    unchanged: ['unchanged'],
    refused: [{ key: 'Row 2', reason: 'why' }],
  });
});

test('an upload is offered for deletion only after a day', () => {
  const uploads = [
    { path: 'old', updated_at: at(0) },
    { path: 'young', updated_at: at(1) },
  ];
  expect(abandoned(uploads, 24 * 3600_000)).toEqual(['old']);
});
