import { expect, test } from 'vitest';
import type { Schema } from '../src/api/types';
import { changesOf, outcomeOf } from '../src/pages/sheet/sheet';

const row: Schema['ImportedRow'] = {
  row: 2,
  kind: 'machine',
  key: 'm1',
  result: 'changed',
  detail: '',
  fields: ['bmc.password', 'description', 'labels.example.org/rack', 'macs'],
  before: { bmc: { password: '<secure>' }, labels: { 'example.org/rack': 'r1' }, macs: ['a'] },
  after: { bmc: { password: '<secure>' }, description: 'new', labels: { 'example.org/rack': 'r2' }, macs: ['a', 'b'] },
};

test('a row says the old and the new value of each field, and only the name of a secret', () => {
  expect(changesOf(row)).toEqual([
    'bmc.password',
    'description: (none) → new',
    'labels.example.org/rack: r1 → r2',
    'macs: a → a, b',
  ]);
});

test('the review of an import has the values too', () => {
  expect(outcomeOf([row]).changes).toMatchObject([{ before: row.before, after: row.after }]);
});
