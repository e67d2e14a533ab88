// The groups of the list of machines.

import { expect, test } from 'vitest';
import { groupingsOf } from '../src/pages/machines/groups';
import { grouped } from '../src/parts/table';
import type { Machine } from '../src/site/machine';

const SITE = [
  { name: 'c', status: 'installed', labels: { rack: 'r10', constructor: 'x' } },
  { name: 'b', status: 'failed', labels: null, claim: { pool: 'lab', phase: 'free' } },
  { name: 'a', status: 'installed', labels: { rack: 'r9' }, run: { phase: 'running' } },
].map((fields: object) => fields as Machine);

test.each([
  ['status', ['Status: Failed = b', 'Status: Installed = c,a']],
  ['pool', ['Pool: lab = b', 'Pool not set = c,a']],
  ['labels.rack', ['rack: r9 = a', 'rack: r10 = c', 'rack not set = b']],
  ['labels.constructor', ['constructor: x = c', 'constructor not set = b,a']],
])('machines are grouped by %s', (id, expected) => {
  const groups = groupingsOf(SITE).flatMap((grouping) => (grouping.id === id ? grouped(SITE, grouping) : []));
  expect(groups.map(({ title, items }) => `${title} = ${items.map(({ name }) => name).join()}`)).toEqual(expected);
});
