// The status of machines, and which of them an action leaves out.

import { expect, test, vi } from 'vitest';
import { DRY, WRITE, answering } from './node';
import { searchMachines } from '../src/api/permitted';
import { release } from '../src/change/claims';
import { exec } from '../src/change/jobs';
import { install } from '../src/change/machines';
import { sparing } from '../src/change/maintenance';
import { filtered } from '../src/site/filter';
import { detailOf, installedOs, stateOf, statesOf, type Machine } from '../src/site/machine';

const SKIPPED = { machine: 'sick', effect: 'skipped', detail: 'it is in maintenance' };
const machine = (fields: object) => ({ name: 'm', uuid: 'u'.repeat(36), bootenv: 'local', ...fields }) as Machine;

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
  const { bodies } = answering({
    items: [
      { key: 'well', outcome: 'done' },
      { key: 'sick', outcome: 'unchanged', plan: SKIPPED },
    ],
  });
  const { run } = install(['well', 'sick'], { bootenv: 'debian', reinstall: false });
  expect(await run(DRY)).toMatchObject({ done: ['well'], unchanged: [], refused: [], effects: [SKIPPED] });
  expect(bodies.at(-1)).toHaveProperty('select.where');
  expect((await run(WRITE)).refused).toEqual([{ key: 'sick', reason: SKIPPED.detail }]);
});

test('a machine in maintenance is released only if it is chosen alone', async () => {
  expect(sparing(['sick'], release).command).toBe('muster machines release sick');
  const { queries } = answering({ items: [SKIPPED] });
  expect(await sparing(['sick'], release, 2).run(DRY)).toMatchObject({ done: [], effects: [SKIPPED] });
  expect(queries).toEqual([{ where: 'name~*' }]);
});

test('the review and the write leave out the chosen machines that a node says to skip', async () => {
  const { bodies } = answering({ items: [SKIPPED, { ...SKIPPED, machine: 'other' }] }, { items: [] });
  const { run } = sparing(['well', 'sick'], release);
  expect(await run(DRY)).toMatchObject({ command: 'muster machines release well', effects: [SKIPPED] });
  await run(WRITE);
  expect(bodies.slice(1)).toEqual([{ machines: ['well'] }, { machines: ['well'] }]);
});

test('a job names a skipped machine once, and is known after its write', async () => {
  answering({ items: [SKIPPED] }, { id: 7, skipped: [SKIPPED] });
  const [machines, show] = [['well', 'sick'], vi.fn()];
  const plan = sparing(machines, (_, skip) => exec({ command: ['uptime'], machines, skip }, show));
  expect(await plan.run(DRY)).toMatchObject({ command: 'muster exec well -- uptime', effects: [SKIPPED] });
  expect(plan.did((await plan.run(WRITE)).done)).toBe('Started job 7 on well');
  plan.after?.();
  expect(show).toHaveBeenCalledOnce();
});

test('a search leaves out the fields that the role may not read', async () => {
  answering({ items: [] });
  const fetch = vi.mocked(globalThis.fetch).mockResolvedValueOnce(Response.json({}, { status: 403 }));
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
