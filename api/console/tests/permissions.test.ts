import { expect, test, vi } from 'vitest';
import { Permissions } from '../src/site/permissions';
import { paced } from '../src/site/rest';

const machines = (on_some: Record<string, string[]>, kind = 'machines') => ({ kind, on_all: [], on_some });
const m1 = { name: 'm1' };

test('a field follows its kind, unless a node lists it', () => {
  const permissions = new Permissions();
  const writes = () =>
    ['machines', 'machines.params', 'machines.*'].map((kind) => permissions.allow('write', kind, m1));
  permissions.take([machines({ write: ['m1'] })]);
  expect(writes()).toEqual([true, true, true]);
  permissions.take([
    machines({ write: ['m1'] }),
    machines({ write: ['m1'] }, 'machines.params'),
    machines({}, 'machines.*'),
  ]);
  expect(writes()).toEqual([true, true, false]);
  permissions.take([]);
  expect([...writes(), permissions.outline]).toEqual([false, false, false, '']);
});

test('a claim changes which machines fit, and not the outline', () => {
  const permissions = new Permissions();
  permissions.take([machines({ read: ['m1'] })]);
  const { outline } = permissions;
  permissions.take([machines({ read: ['m2'] })]);
  expect(permissions.outline).toBe(outline);
  expect([['m2'], ['m1'], ['m1', 'm2'], []].map((it) => permissions.fits(it))).toEqual([true, false, false, false]);
});

test('paced work is done at once, and once more for all calls during its rest', async () => {
  vi.useFakeTimers();
  const work = vi.fn(async () => {});
  const ask = paced(work, () => 5000);
  for (let call = 0; call < 1000; call++) ask();
  await vi.advanceTimersByTimeAsync(4999);
  expect(work).toHaveBeenCalledTimes(1);
  await vi.runAllTimersAsync();
  expect(work).toHaveBeenCalledTimes(2);
  vi.useRealTimers();
});
