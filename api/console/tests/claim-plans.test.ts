// What the reviews of releases and jobs say, and what their writes send.

import { expect, test } from 'vitest';
import { DRY, WRITE, answering } from './node';
import { offer, release } from '../src/change/claims';
import { exec, order } from '../src/change/jobs';
import { nothing, summary } from '../src/change/plan.svelte';

const FAILING = {
  items: [{ machine: 'm1', phase: 'release_failed', why: 'it has no agent' }],
  plan: [{ machine: 'm1', effect: 'loses_os', detail: 'debian', erases: ['S1'], digest: 'd1' }],
};

test('a release that fails at once promises no erase, and keeps its digest', async () => {
  answering(FAILING);
  const plan = release(['m1']);
  const { effects, warnings, danger } = await plan.run(DRY);
  expect(effects).toMatchObject([{ effect: 'keeps_disks', erases: [], digest: 'd1' }]);
  expect(warnings).toEqual(['it has no agent']);
  expect(danger).toMatch(/^The release of m1 fails at once/);
});

test.each([
  ['The release of m1 has failed', release(['m1'])],
  ['Offered m1 in pool lab; the release of m1 has failed', offer(['m1'], 'lab')],
])('"%s" is told as a failure', async (text, plan) => {
  answering({ items: FAILING.items });
  const written = await plan.run(WRITE);
  expect([summary(plan, nothing(), written), written.failed]).toEqual([text, ['m1']]);
});

test('an offer says that its release fails, and still asks for the data that the pool gets', async () => {
  answering(FAILING);
  const { effects, danger } = await offer(['m1'], 'lab').run(DRY);
  expect(effects).toEqual(FAILING.plan);
  expect(danger).toMatch(/^The release of m1 fails at once/);
});

test('a job skips the machines that its review has skipped, and no others', async () => {
  const { bodies } = answering({ steps: [], skipped: [{ machine: 'm2', detail: 'it is locked' }] });
  const { run } = exec({ command: ['uptime'], machines: ['m1', 'm2'], skip_unavailable: true }, () => {});
  const { done } = await run(DRY);
  expect(done).toEqual(['m1']);
  await run({ ...WRITE, only: new Set(done) });
  expect(bodies.at(-1)).toMatchObject({ skip: ['m2'], skip_unavailable: false });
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
