// The status of machines, and which of them an action leaves out.

import { afterEach, expect, test, vi } from 'vitest';
import { searchMachines, withKnownKinds } from '../src/api/older';
import { Refusal } from '../src/api/request';
import { release } from '../src/change/claims';
import { install } from '../src/change/machines';
import { sparing } from '../src/change/maintenance';
import { filtered } from '../src/site/filter';
import { detailOf, installedOs, stateOf, type Machine } from '../src/site/machine';

vi.hoisted(() => {
  const plain = (value: unknown) => value;
  vi.stubGlobal('$state', Object.assign(plain, { raw: plain }));
});
vi.mock('../src/api/link.svelte', () => ({ link: { origin: '', health: 'ready' } }));
vi.mock('../src/site/session.svelte', () => ({ session: { onLeave: () => {} } }));
vi.mock('../src/site/live.svelte', () => ({
  live: { machines: [{ name: 'well' }, { name: 'sick', maintenance: {} }] },
}));
afterEach(() => vi.restoreAllMocks());

const DRY = { isDry: true, force: false };
const SKIPPED = { machine: 'sick', effect: 'skipped', detail: 'it is in maintenance' };
const machine = (fields: object) => ({ name: 'm', uuid: 'u', bootenv: 'local', ...fields }) as Machine;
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
  ['is:working', { status: 'installed', run: { phase: 'running' } }],
  ['is:unknown', { status: 'of a later version' }],
  ['is:ordered', { status: 'pending' }],
  ['is:idle', { status: 'erased' }],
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
  expect(fetch.mock.lastCall?.[1]?.body).toMatch(/"where".*"reinstall":false/);
  expect((await run({ ...DRY, isDry: false })).refused).toEqual([{ key: 'sick', reason: SKIPPED.detail }]);
});

test('a machine in maintenance is released only if it is chosen alone', async () => {
  const fetch = answering({ items: [] });
  expect(sparing(['sick'], release).command).toBe('muster machines release sick');
  expect(sparing(['well', 'sick'], release).command).toBe('muster machines release well');
  expect(await sparing(['sick'], release, 2).run(DRY)).toMatchObject({ done: [], effects: [SKIPPED] });
  expect(fetch).not.toHaveBeenCalled();
});

test('a node of 0.6.0 is asked for all that it knows', async () => {
  const fetch = answering({ items: [] }).mockResolvedValueOnce(Response.json({}, { status: 400 }));
  await searchMachines(undefined, [['address', 'status'], ['address']]);
  expect(fetch.mock.lastCall?.[0]).toMatch(/fields=address$/);
  const older = async (kinds: string) => {
    if (kinds.includes('lifecycle')) throw new Refusal({ status: 400, detail: 'not a kind of event' });
    return kinds;
  };
  expect(await withKnownKinds('subnet6,lifecycle', older)).toBe('subnet6');
});
