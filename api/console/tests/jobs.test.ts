// The rules for jobs that need no browser.

import { expect, test } from 'vitest';
import {
  LOG_MAX,
  attemptsOf,
  cellOf,
  decisionsOf,
  gridPage,
  needsOf,
  notesOf,
  withPiece,
  type JobMachine,
} from '../src/site/jobs';

const run = (machine: string, phase: string, more: object = {}) =>
  ({ machine, uuid: machine, phase, step: 0, results: [], ...more }) as unknown as JobMachine;

/** Answers as a node does. */
const listOf =
  (runs: JobMachine[]): Parameters<typeof gridPage>[0] =>
  async ({ phase, after = '', limit }) => ({
    items: runs.filter((it) => phase.split(',').includes(it.phase) && it.machine > after).slice(0, limit),
  });

test.each([1, 2, 3, 6, 7])('pages of %i have each machine once, and first those that need a person', async (most) => {
  const list = listOf(['done', 'running', 'asking', 'queued', 'failed', 'done'].map((it, at) => run(`m${at}`, it)));
  const pages = [await gridPage(list, most)];
  for (let from; (from = pages.at(-1)?.next);) pages.push(await gridPage(list, most, '', from));
  expect(pages.flatMap((it) => it.items.map(({ machine }) => machine)).join()).toBe('m2,m4,m1,m0,m3,m5');
  expect(pages.length).toBe(Math.ceil(6 / most));
  expect((await gridPage(list, most, 'failed')).items).toEqual([run('m4', 'failed')]);
});

test('a machine that moves on between two requests has one row', async () => {
  const { items } = await gridPage(listOf([run('m1', 'running'), run('m1', 'done')]), 5);
  expect(items).toEqual([run('m1', 'done')]);
});

test('a cell has the phase of the present step, and the last outcome of an earlier one', () => {
  const results = [
    { step: 0, outcome: 'failed', attempt: 4 },
    { step: 0, outcome: 'skipped', attempt: null },
    { step: 1, outcome: 'interrupted', attempt: 6 },
  ];
  const busy = run('m1', 'running', { step: 1, attempt: 9, results });
  expect([0, 1, 2].map((it) => cellOf(busy, it)?.word)).toEqual(['Skipped', 'Running', undefined]);
  expect([0, 1, 2].map((it) => attemptsOf(busy, it))).toEqual([[4], [6, 9], []]);
  expect(cellOf(run('m1', 'done', { results }), 0)?.word).toBe('Skipped');
});

test.each([
  ['running', { running: 2 }, 'pause,cancel'],
  ['running', { asking: 1 }, 'approve,pause,cancel'],
  ['paused', { interrupted: 1 }, 'retry,skip,resume,cancel'],
  ['failed', { dropped: 1 }, ''],
] as const)('a job that is %s with %j offers: %s', (phase, counts, offered) => {
  expect(decisionsOf({ phase, counts }).join()).toBe(offered);
});

test('a log says where it has a gap, and stays bounded', () => {
  expect(withPiece('a', { text: 'b', left_out: 2000 })).toBe('a\n[2.0 kB are not kept]\nb');
  const long = withPiece('x'.repeat(LOG_MAX), { text: 'end', left_out: 0 });
  expect([long.length < LOG_MAX, long.startsWith('[The beginning'), long.endsWith('end')]).toEqual([true, true, true]);
});

test('a workflow needs the params of its tasks, also through other workflows', () => {
  const tasks = [
    { name: 'erase', needs: ['method'] },
    { name: 'other', needs: ['url'] },
  ];
  const workflows = [
    { name: 'retire', steps: [{ workflow: 'wipe' }, { task: 'erase' }] },
    { name: 'wipe', steps: [{ task: 'erase' }, { workflow: 'retire' }] },
  ];
  expect(needsOf('retire', workflows, tasks)).toEqual(['method']);
  expect(needsOf('other', workflows, tasks)).toEqual(['url']);
});

test('a step says who does it, and when', () => {
  const plain = { name: 'drain', group: 0, at_once: 1, destroys: false, disrupts: false };
  expect(notesOf(plain)).toEqual([]);
  const step = { ...plain, one: true, when: ['job.failed'], delegate_to: 'm2', params: { verb: 'drain' } };
  expect(notesOf(step)).toEqual(['only one machine', 'when job.failed', 'delegated to m2', 'verb=drain']);
});
