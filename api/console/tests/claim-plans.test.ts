// What the reviews of releases and jobs say, and what their writes send.

import { afterEach, expect, test, vi } from 'vitest';
import { offer, release } from '../src/change/claims';
import { exec, order } from '../src/change/jobs';

vi.hoisted(() => {
  const plain = (value: unknown) => value;
  vi.stubGlobal('$state', Object.assign(plain, { raw: plain }));
});
vi.mock('../src/api/link.svelte', () => ({ link: { origin: '', health: 'ready' } }));
vi.mock('../src/site/session.svelte', () => ({ session: { onLeave: () => {} } }));
afterEach(() => vi.restoreAllMocks());

const DRY = { isDry: true, force: false };
const answering = (body: object) => vi.spyOn(globalThis, 'fetch').mockImplementation(async () => Response.json(body));

const FAILING = {
  items: [{ machine: 'm1', phase: 'release_failed', why: 'it has no agent' }],
  plan: [{ machine: 'm1', effect: 'loses_os', detail: 'debian', erases: ['S1'], digest: 'd1' }],
};

test('a release that fails at once promises no erase, and keeps its digest', async () => {
  answering(FAILING);
  const plan = release(['m1']);
  const { effects, warnings, danger, done } = await plan.run(DRY);
  expect(effects).toMatchObject([{ effect: 'keeps_disks', erases: [], digest: 'd1' }]);
  expect(warnings).toEqual(['it has no agent']);
  expect(danger).toMatch(/^The release of m1 fails at once/);
  expect(plan.did(done)).toBe('The release of m1 has failed');
});

test('an offer says that its release fails, and still asks for the data that the pool gets', async () => {
  answering(FAILING);
  const { effects, danger } = await offer(['m1'], 'lab').run(DRY);
  expect(effects).toEqual(FAILING.plan);
  expect(danger).toMatch(/^The release of m1 fails at once/);
});

test('a job skips the machines that its review has skipped, and no others', async () => {
  const fetch = answering({ steps: [], skipped: [{ machine: 'm2', detail: 'it is locked' }] });
  const { run } = exec({ command: ['uptime'], machines: ['m1', 'm2'], skip_unavailable: true }, () => {});
  const { done } = await run(DRY);
  expect(done).toEqual(['m1']);
  await run({ ...DRY, isDry: false, only: new Set(done) });
  expect(JSON.parse(fetch.mock.lastCall?.[1]?.body as string)).toMatchObject({ skip: ['m2'], skip_unavailable: false });
});

test('the command of a job has no place for a secret', () => {
  const params = { token: 'hunter2', key: 'one\ntwo', color: 'red' };
  const { command } = order(
    { run: 'join', machines: ['m1'], params },
    (name) => name !== 'color',
    () => {},
  );
  expect(command).toBe('muster run join m1 --param-ask token --param-file key=key.txt --param color=red');
});
