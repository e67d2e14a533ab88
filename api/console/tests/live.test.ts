// When the console reads all machines again.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Watcher } from '../src/api/watch';
import { live } from '../src/site/live.svelte';
import { session } from '../src/site/session.svelte';

const watchers = vi.hoisted(() => {
  const plain = (value: unknown) => value;
  vi.stubGlobal('$state', Object.assign(plain, { raw: plain }));
  return [] as Watcher[];
});
vi.mock('virtual:kinds', () => ({ default: [] }));
vi.mock('../src/api/link.svelte', () => ({ link: { origin: '', health: 'ready' } }));
vi.mock('../src/site/tabs', () => ({ listen: () => {} }));
// Each watch begins with a read of all machines.
vi.mock('../src/api/watch', () => ({
  watch(watcher: Watcher) {
    watchers.push(watcher);
    void watcher.load(new AbortController().signal);
    return () => {};
  },
}));

const MACHINES = Array.from({ length: 10_000 }, (_, at) => ({ uuid: `u${at}`, name: `m${at}` }));
let stop: () => void;

beforeEach(async () => {
  vi.useFakeTimers();
  vi.spyOn(globalThis, 'fetch').mockImplementation(async (url) =>
    Response.json({ items: String(url).includes('/search/machines') ? MACHINES : [], revision: 1 }),
  );
  session.permissions.take([
    { kind: 'machines', on_all: ['read'], on_some: {} },
    { kind: 'pooled', on_all: [], on_some: { release: [] } },
  ]);
  watchers.length = 0;
  stop = live.follow();
  await vi.waitUntil(() => live.machines);
});

afterEach(async () => {
  stop();
  await vi.runAllTimersAsync();
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Sends ten events a second for ten seconds, and counts the reads of all machines that follow. */
async function readsAfter(kind: string, object?: Record<string, unknown>) {
  for (let revision = 2; revision < 102; revision++) {
    watchers.at(-1)?.take({ kind, action: 'updated', revision, object });
    await vi.advanceTimersByTimeAsync(100);
  }
  return watchers.length - 1;
}

test('the claims of other users do not make it read all machines', async () => {
  expect(await readsAfter('claim', { uuid: 'gone', phase: 'held' })).toBe(0);
});

test('a flood of changed permissions makes it read 10,000 machines twice in ten seconds', async () => {
  expect(await readsAfter('permissions')).toBe(2);
});
