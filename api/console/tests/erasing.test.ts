// An action that can erase disks does what its review has shown, or nothing.

import { expect, test, vi } from 'vitest';
import { DRY, WRITE, answering } from './node';
import { claim, offer, rebuild, release, withdraw } from '../src/change/claims';
import { order } from '../src/change/jobs';
import { install } from '../src/change/machines';
import type { Effect } from '../src/change/plan.svelte';

const DEBIAN = { bootenv: 'debian', reinstall: true };
const KEPT = 'machine `m1` would lose a kept disk';

const planned = (machine: string, effect: Effect['effect']): Effect => ({
  machine,
  effect,
  detail: '',
  digest: `of-${machine}`,
});
const done = (plan: Effect) => ({ key: plan.machine, outcome: 'done', plan });

const PLANS = {
  install: install(['m1'], DEBIAN),
  job: order({ run: 'erase', machines: ['m1'] }, Boolean, () => {}),
  offer: offer(['m1'], 'lab'),
  rebuild: rebuild({ pool: 'lab', holder: 'web', machines: ['m1'] }),
  claim: claim({ pool: 'lab', holder: 'web' }),
  release: release(['m1']),
};

test.each(Object.entries(PLANS))('the write of %s accepts only what its review has shown', async (_, { run }) => {
  const { queries } = answering({ items: [], steps: [], machines: [] });
  await run(DRY);
  for (const effect of ['loses_os', 'loses_data', 'new'] as const) {
    await run({ ...WRITE, reviewed: [planned('m1', effect)] });
  }
  await run({ ...WRITE, reviewed: [] });
  expect(queries).toEqual([
    { reinstall: 'true' },
    { reinstall: 'true', reviewed: 'of-m1' },
    { reinstall: 'true', reviewed: 'of-m1' },
    { reviewed: 'of-m1' },
    { reviewed: 'none' },
  ]);
});

test.each(['claim', 'release'] as const)('the review of a %s has the plan of its dry run', async (name) => {
  const plan = [planned('m1', 'new')];
  answering({ items: [], machines: [], plan });
  expect((await PLANS[name].run(DRY)).effects).toEqual(plan);
});

test('an action that erases nothing sends no consent', async () => {
  const { queries } = answering({ items: [] });
  await withdraw(['m1']).run(DRY);
  expect(queries).toEqual([{}]);
});

test.each([
  ['install', 'muster machines install m1 --bootenv debian --reinstall'],
  ['job', 'muster run erase m1 --reinstall'],
  ['offer', 'muster machines offer m1 --pool lab --reinstall'],
  ['rebuild', undefined],
] as const)('if %s loses data, its command becomes %s', async (name, command) => {
  const answer = (plan: Effect) => ({ items: [done(plan)], steps: [], plan: [plan] });
  answering(answer(planned('m1', 'loses_data')), answer(planned('m1', 'new')));
  expect((await PLANS[name].run(DRY)).command).toBe(command);
  expect((await PLANS[name].run(DRY)).command).toBeUndefined();
});

test('a machine with another OS is erased, and one with this OS is neither erased nor in the command', async () => {
  const [same, other] = [planned('same', 'skipped'), planned('other', 'loses_os')];
  const items = [
    { key: 'same', outcome: 'unchanged', plan: same },
    { key: 'other', outcome: 'refused', code: 'data_loss' },
  ];
  const { queries } = answering({ items }, { items: [done(other)] });
  const outcome = await install(['same', 'other'], { ...DEBIAN, reinstall: false }).run(DRY);
  expect(queries).toEqual([{}, { reinstall: 'true' }]);
  expect(outcome).toMatchObject({ done: ['other'], refused: [], effects: [same, other] });
  expect(outcome.command).toBe('muster machines install other --bootenv debian --reinstall');
});

test('each piece of a large install has the digests of its own machines', async () => {
  const reviewed = Array.from({ length: 257 }, (_, at) => planned(`m${at}`, at ? 'new' : 'loses_os'));
  const names = reviewed.map(({ machine }) => machine);
  const { queries } = answering({ items: [] });
  await install(names, DEBIAN).run({ ...WRITE, reviewed });
  expect(queries[0]?.reviewed?.split(',')).toHaveLength(256);
  expect(queries[1]).toEqual({ reviewed: 'of-m256' });
});

test('only the command line gives up a disk', async () => {
  const advice = '. To erase that, add `give_up=S1,S2`';
  const [detail, code] = [KEPT + advice, 'data_loss'];
  const told = `${KEPT}. To erase a disk that is kept or has another owner, use \`--give-up\` on the command line`;
  answering({ items: [{ key: 'm1', outcome: 'refused', code, reason: detail, advice }] });
  expect((await PLANS.install.run(DRY)).refused[0]?.reason).toBe(told);
  vi.mocked(fetch).mockResolvedValue(Response.json({ code, detail, advice }, { status: 409 }));
  await expect(PLANS.offer.run(DRY)).rejects.toThrow(told);
});
