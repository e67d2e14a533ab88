// How machines are found by their pools and holders, and who sees the buttons for claims.

import { expect, test, vi } from 'vitest';
import { listedDetail } from '../src/pages/machines/columns';
import { filtered } from '../src/site/filter';
import type { Machine } from '../src/site/machine';

vi.mock('../src/pages/pools/columns', () => ({ CLAIMS: [] }));

const machine = (name: string, claim?: object) => ({ name, uuid: name, bootenv: 'local', claim }) as Machine;

const MACHINES = [
  machine('m1'),
  machine('m2', { pool: 'lab', phase: 'free' }),
  machine('m3', { pool: 'lab', phase: 'held', holder: 'build-42' }),
  machine('m4', { pool: 'ci', phase: 'releasing', holder: 'build-42' }),
  machine('m5', { pool: 'ci', phase: 'release_failed', holder: 'web' }),
  machine('m6', { pool: 'lab', phase: 'withdrawn' }),
];

test.each([
  ['pool=lab', 'm2 m3'],
  ['pool!=', 'm1 m6'],
  ['holder=build-*', 'm3'],
  ['build-42', 'm3'],
  ['is:free', 'm2'],
  ['is:claimed', 'm3'],
  ['is:releasing', 'm4'],
  ['is:release-failed', 'm5'],
  ['is:withdrawn', 'm6'],
  ['is:held', ''],
])('%s finds "%s"', (text, names) => {
  expect(
    filtered(MACHINES, text)
      .map((it) => it.name)
      .join(' '),
  ).toBe(names);
});

test('a machine in use is not shown as idle, and a free machine of a pool is', () => {
  const pooled = { ...machine('m1', { pool: 'lab', phase: 'free' }), in_use: ['offered in pool `lab`'] };
  const member = { ...pooled, in_use: [...pooled.in_use, 'a member of `prod`'] };
  expect(filtered([pooled, member], 'is:idle')).toEqual([pooled]);
  expect(filtered([pooled, member], 'is:used')).toEqual([member]);
  expect(listedDetail(member)).toBe('a member of prod');
});
