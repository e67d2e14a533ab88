// What a review sends, and what it tells.

import { globSync, readFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import './node';
import { fromJson } from '../src/api/json';
import * as orders from '../src/change/cluster';
import { Outdated, carryOut, rehearse } from '../src/change/hold';
import { label, lock } from '../src/change/machines';
import { nothing, single, summary, type Plan } from '../src/change/plan.svelte';
import { boot } from '../src/pages/machine/plans';

vi.mock('virtual:kinds', () => ({ default: [] }));
vi.mock('virtual:schemas', () => ({ default: {} }));

const write = (body: unknown) => single('a', { method: 'PATCH', path: '/a', body })({ isDry: false, force: false });

test('a large number is sent as it is', async () => {
  const fetch = vi.spyOn(globalThis, 'fetch').mockResolvedValue(Response.json({}));
  await write(fromJson('[5764824129059301745]'));
  expect(fetch.mock.calls[0]?.[1]?.body).toBe('[5764824129059301745]');
});

test('the change of somebody else is told with what to do', async () => {
  const problem = { code: 'stale', detail: 'leave out `revision` to overwrite it' };
  vi.spyOn(globalThis, 'fetch').mockResolvedValue(Response.json(problem, { status: 412 }));
  await expect(write({})).rejects.toThrow(/^Somebody else has changed .* Close this review/);
});

/** Shows the review of a plan, and returns what confirms it. `answer` plays the node. */
async function reviewed(plan: Plan, answer: (path: string, method?: string) => Response) {
  vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, request) =>
    String(url).endsWith('/whoami')
      ? Response.json({}, { headers: { 'muster-revision': '7' } })
      : answer(String(url).replace('/api/v1', ''), request?.method),
  );
  const shown = await rehearse(plan, { force: false });
  return () => carryOut(plan, shown);
}

const passes = () => Response.json({ has_changes: true, items: [] });
const refuses = (status: number, code: string) => Response.json({ code, detail: code }, { status });

test('a refusal that no dry run confirms is told, and does not open the review again', async () => {
  const confirm = await reviewed(boot('m1', 'hold', false), (path) =>
    path.startsWith('/dry-run') ? passes() : refuses(409, 'plan_changed'),
  );
  await expect(confirm()).rejects.toThrow('plan_changed');
});

test.each([401, 429, 500])('a dry run that fails with %i is no change of the plan', async (status) => {
  const confirm = await reviewed(lock(['m1', 'm2'], ''), (path) =>
    path.includes('unchanged_since=7') ? refuses(status, 'failure') : passes(),
  );
  await expect(confirm()).rejects.toThrow('failure');
});

test('a plan whose second write is refused does not say that nothing was done', async () => {
  const confirm = await reviewed(boot('m1', 'hold', true), (path) =>
    path.startsWith('/machines/m1/power') ? refuses(409, 'plan_changed') : passes(),
  );
  await expect(confirm()).rejects.toThrow('What m1 boots next is saved, but the rest has failed');
});

/** What the upgrade's progress and the doctor say while each order is due. */
const DUE = { schema: 9, supported_schema: 10, findings: [{ check: 'clock' }, { check: 'power' }] };

test.each([orders.finalize(), orders.correctTime(), orders.resume()])(
  '"$title" is not ordered again if a colleague has done it',
  async (plan) => {
    let said: object = DUE;
    const confirm = await reviewed(plan, () => Response.json({ nodes: [], ...said }));
    said = { schema: 10, supported_schema: 10, findings: [] };
    await expect(confirm()).rejects.toThrow(Outdated);
    expect((await plan.run({ isDry: true, force: false })).done).toEqual([]);
  },
);

test.each([
  orders.replace('n1', 'n2'),
  orders.confirmOff('n0'),
  orders.renewCertificate('n1'),
  orders.finalize(),
  orders.correctTime(),
  orders.resume(),
])('"$title" is not ordered if a node has come back since its review', async (plan) => {
  let [live, posts] = [false, 0];
  const answer = (_: string, method?: string) => {
    posts += Number(method === 'POST');
    return Response.json({ nodes: [{ id: 1, name: 'n1', live }], unconfirmed_nodes: ['n0'], ...DUE });
  };
  const confirm = await reviewed(plan, answer);
  live = true;
  await expect(confirm()).rejects.toThrow(Outdated);
  expect(posts).toBe(0);
  const confirmAgain = await reviewed(plan, answer);
  await confirmAgain();
  expect(posts).toBe(1);
});

test('what the review and the write both leave out is counted once', () => {
  const outcome = { ...nothing(), done: ['a', 'b'], unchanged: ['c'], refused: [{ key: 'd', reason: '' }] };
  expect(summary(label([...'abcd'], {}), outcome, outcome)).toBe('Labelled 2 machines; 1 refused; 1 unchanged');
});

test('each plan has a case in browser/reviews, in which a second user changes its object', () => {
  const root = `${import.meta.dirname}/..`;
  const textOf = (file: string) => readFileSync(`${root}/${file}`, 'utf8');
  const plans = globSync('**/*.{ts,svelte}', { cwd: `${root}/src` }).flatMap((file) => {
    // Each plan has `did`. Its name is that of the declaration around it.
    const start = RegExp(`^${file.endsWith('.svelte') ? '  ' : ''}(?=\\w)`, 'm');
    const declarations = textOf(`src/${file}`).split(start);
    const names = declarations
      .filter((text) => /\bdid[:(]/.test(text))
      .map((text) => /^(?:export |async )*(?:const|function) (\w+)/.exec(text)?.[1]);
    // These two make no plan of their own.
    return ['change/plan.svelte.ts', 'change/maintenance.ts'].includes(file)
      ? []
      : names.map((name) => `${file} ${name}`);
  });
  const tables = globSync('browser/reviews/*.ts', { cwd: root }).map(textOf).join();
  const tested = [...tables.matchAll(/plan: '(.*?)'/g)].map(([, plan]) => plan);
  expect(plans).toContain('change/machines.ts install');
  expect(plans.filter((plan) => !tested.includes(plan))).toEqual([]);
});

test.each([
  ['created', { done: ['a'] }],
  ['unchanged', { unchanged: ['a'] }],
])('the dry run of an apply whose object is %s is told as that', async (result, outcome) => {
  vi.spyOn(globalThis, 'fetch').mockResolvedValue(Response.json({ items: [{ result }] }));
  expect(await single('a', { method: 'POST', path: '/apply' })({ isDry: true, force: false })).toMatchObject(outcome);
});
