// The status of machines, and which of them an action leaves out.

import { afterEach, expect, test, vi } from 'vitest';
import { searchMachines } from '../src/api/permitted';
import { release } from '../src/change/claims';
import { install } from '../src/change/machines';
import { sparing } from '../src/change/maintenance';
import { filtered } from '../src/site/filter';
import { detailOf, installedOs, stateOf, statesOf, type Machine } from '../src/site/machine';

vi.hoisted(() => {
  const plain = (value: unknown) => value;
  vi.stubGlobal('$state', Object.assign(plain, { raw: plain }));
});
vi.mock('../src/api/link.svelte', () => ({ link: { origin: '', health: 'ready' } }));
vi.mock('../src/site/session.svelte', () => ({ session: { onLeave: () => {} } }));
vi.mock('../src/site/live.svelte', () => ({
  live: {
    machines: [
      { name: 'well' },
      { name: 'sick', maintenance: {} },
      { name: 'old', retired: {} },
      { name: 'lent', retired: {}, claim: { phase: 'held' } },
    ],
  },
}));
afterEach(() => vi.restoreAllMocks());

const DRY = { isDry: true, force: false };
const SKIPPED = { machine: 'sick', effect: 'skipped', detail: 'it is in maintenance' };
const machine = (fields: object) => ({ name: 'm', uuid: 'u'.repeat(36), bootenv: 'local', ...fields }) as Machine;
const answering = (body: object) => vi.spyOn(globalThis, 'fetch').mockImplementation(async () => Response.json(body));

test('a machine keeps its OS after a cancelled reinstall', () => {
  const kept = machine({
    status: 'installed',
    status_reason: 'debian',
    disk: { contents: 'os', bootenv: 'debian' },
    install: { phase: 'cancelled', bootenv: 'rocky' },
  });
  expect([stateOf(kept), detailOf(kept).text, installedOs(kept)]).toEqual(['installed', 'debian', 'debian']);
});

test.each([
  ['is:maintenance', { status: 'maintenance', bootenv: 'hold' }],
  ['is:erasing', { status: 'erasing', run: { phase: 'running' } }],
  ['is:working', { status: 'installed', status_flag: 'working' }],
  ['is:unknown', { status: 'of a later version' }],
  ['is:ordered', { status: 'pending' }],
  ['is:failed', { status: 'failed', run: { phase: 'running' } }],
  ['status=netboot', { status: 'netboot', bootenv: 'hold' }],
  ['is:faulty', { health: { status: 'warning' } }],
  ['health=critical', { health: { status: 'critical' } }],
  ['10.9.0.1', { bmc: { address: 'https://10.9.0.1:8443/redfish/v1' } }],
  ['fd00:0::9', { bmc: { address: 'ipmi://[fd00::9]:623' } }],
  ['idrac-7', { bmc: { address: 'idrac-7.example.org' } }],
  ['7xk2', { hardware: { serial: 'other' }, power: { serial: '7XK2Q53' } }],
  ['is:idle', { status: 'erased' }],
  ['is:idle', { status: 'cleared' }],
  ['is:cleared', { status: 'cleared' }],
  ['is:unconfirmed', { status: 'installed', install: { phase: 'unconfirmed' } }],
])('%s finds %j', (text, fields) => {
  expect(filtered([machine(fields), machine({ status: 'installed' })], text)).toEqual([machine(fields)]);
});

test('a review says who is skipped, and so does a write that skips one more', async () => {
  const fetch = answering({
    items: [
      { key: 'well', outcome: 'done' },
      { key: 'sick', outcome: 'unchanged', plan: SKIPPED },
    ],
  });
  const { run } = install(['well', 'sick'], { bootenv: 'debian', reinstall: false });
  expect(await run(DRY)).toMatchObject({ done: ['well'], unchanged: [], refused: [], effects: [SKIPPED] });
  expect(fetch.mock.lastCall?.[1]?.body).toContain('"where"');
  expect((await run({ ...DRY, isDry: false })).refused).toEqual([{ key: 'sick', reason: SKIPPED.detail }]);
});

test('a machine in maintenance is released only if it is chosen alone', async () => {
  const fetch = answering({ items: [] });
  expect(sparing(['sick'], release).command).toBe('muster machines release sick');
  expect(sparing(['well', 'sick'], release).command).toBe('muster machines release well');
  expect(await sparing(['sick'], release, 2).run(DRY)).toMatchObject({ done: [], effects: [SKIPPED] });
  expect(fetch).not.toHaveBeenCalled();
});

test('a retired machine is left out once its claim is over', () => {
  expect(sparing(['old', 'lent'], release).command).toBe('muster machines release lent');
});

test('a search leaves out the fields that the role may not read', async () => {
  const fetch = answering({ items: [] }).mockResolvedValueOnce(Response.json({}, { status: 403 }));
  await searchMachines(undefined, [['address', 'status'], ['address']]);
  expect(fetch.mock.lastCall?.[0]).toMatch(/fields=address$/);
});

test('a job or a boot never replaces the status that the node gives', () => {
  expect(statesOf(machine({ status: 'installed', status_flag: 'stuck' }))).toEqual(['installed', 'stuck']);
  expect(statesOf(machine({ status: 'netboot', status_flag: 'waiting' }))).toEqual(['netboot', 'held']);
  expect(statesOf(machine({ status: 'netboot', bootenv: 'hold', run: { phase: 'failed' } }))).toEqual(['netboot']);
  expect(statesOf(machine({ status: 'netboot', status_flag: 'of a later version' }))).toEqual(['netboot']);
  expect(statesOf(machine({ status: 'erased', install: { phase: 'installed' } }))).toEqual(['erased']);
});
