// What the searches find, and what they ask of a node.

import { expect, test } from 'vitest';
import { LEASE_FIELDS, conditionOf, searchedFields } from '../src/site/conditions';
import { filtered, needsHostNames, termsOf, type Detailed } from '../src/site/filter';
import { restAfter } from '../src/site/rest';

const machine = (name: string, more: object) => ({ name, uuid: name.padEnd(36, '0'), ...more }) as Detailed;

const SITE = [
  machine('a', {
    address: '10.0.1.7',
    subnet: 'cellar',
    hostname: 'Pony',
    description: 'Under the stairs',
    hardware: { serial: 'CZ2-77', board_serial: 'PX9', vendor: 'Dell Inc.', model: 'PowerEdge R640' },
  }),
  machine('b', { address: '10.0.2.7', install: { bootenv: 'rocky-9' }, labels: { model: 'big' } }),
  machine('c', {}),
];

test.each([
  ['pony', 'a'],
  ['cz2-77', 'a'],
  ['px9', 'a'],
  ['dell r640', 'a'],
  ['"the stairs"', 'a'],
  ['cellar', 'a'],
  ['rocky', 'b'],
  ['10.0.2.0/24', 'b'],
  ['0.0.0.0/0', 'a b'],
  ['10.0.2.0/33', ''],
  ['model=*R640', 'a'],
  ['model=big', 'b'],
  ['system!=rocky-9', 'a c'],
  ['undefined', ''],
])('the search %s finds the machines %s', (text, names) => {
  const found = filtered(SITE, text).map((it) => it.name);
  expect(found.join(' ')).toBe(names);
});

test.each([
  '52:54:00:0A:bc:de',
  '52-54-00-0a-bc-de',
  '5254.000a.bcde',
  '5254000ABCDE',
  '52:54:0:a:bc:de',
  '01-52-54-00-0a-bc-de',
])('a node is asked for the MAC %s in its own spelling', (text) =>
  expect(conditionOf(text, ['mac'])).toBe('(mac~"^.*5:?2:?5:?4:?0:?0:?0:?a:?b:?c:?d:?e")'),
);

test.each([
  [' "" ', ''],
  ['10.0.0.1', '(address=10.0.0.1)'],
  ['10.0.0.0/8', '(address in 10.0.0.0/8)'],
  // The API would refuse these two as addresses.
  ['10.0.0.256', String.raw`(address~"^(?s).*10\\.0\\.0\\.256")`],
  ['10.0.0.01', String.raw`(address~"^(?s).*10\\.0\\.0\\.01")`],
  ['1*7', '(address~"^1.*7$")'],
  ['a) b\\', String.raw`(address~"^(?s).*a\\)") and (address~"^(?s).*b\\\\")`],
])('the text %s becomes the condition %s', (text, condition) => {
  expect(conditionOf(text, ['address'])).toBe(condition);
});

test('a pasted page stays within the limits of the API', () => {
  const condition = conditionOf('word '.repeat(10_000), LEASE_FIELDS);
  expect(condition.split('~').length).toBeLessThan(32);
  expect(condition.length).toBeLessThan(4000);
});

test('a kind is searched only in fields that it has', () => {
  const schema = { properties: { name: {}, address: {}, lease_secs: {} } };
  expect(searchedFields('address', schema)).toEqual(['address', 'name']);
});

test('a read that takes long is repeated seldom, but within a minute', () => {
  expect([5, 500, 30_000].map((took) => restAfter(took, 1000))).toEqual([1000, 10_000, 60_000]);
});

test('leases are not read for a search by states and labels', () => {
  const texts = ['', 'is:failed rack=r4', 'pony', 'rack=r4 pony', 'hostname=p*'];
  expect(texts.filter(needsHostNames)).toEqual(['pony', 'rack=r4 pony', 'hostname=p*']);
});

const RACKS = [
  machine('n1', { description: 'Zürich west', labels: { rack: 'r1' } }),
  machine('n2', { description: 'İstanbul', labels: { rack: 'r2' } }),
  machine('n3', { description: 'Mu\u0308nchen', labels: { rack: 'r1,r2' } }),
];

test.each([
  ['n1, n99', 'n1'],
  ['n1 west', 'n1'],
  ['n2 west, rack=r2', ''],
  ['“zürich west”', 'n1'],
  ['zu\u0308rich', 'n1'],
  ['münchen', 'n3'],
  ['istanbul', 'n2'],
  ['description=ist*', 'n2'],
  ['Rack=r1', 'n1'],
  ['rack=r1,r2', 'n1 n2'],
  ['rack=r1, r2', 'n1 n2'],
  ['rack = r1 , r2 west', 'n1'],
  ['rack=r1, name=n2', ''],
  ['rack!=r1,r2', 'n3'],
  ['rack!=r1, r2', 'n3'],
  ['rack="r1,r2"', 'n3'],
  ['rack=r1,name=n1', 'n1'],
])('what people paste, such as %s, finds %s', (text, names) => {
  const found = filtered(RACKS, text).map((it) => it.name);
  expect(found.join(' ')).toBe(names);
});

test.each([
  ['n1, n99', '1 of 2 listed'],
  ['rack=r1,r2', 'rack is r1 or r2'],
  ['rack=r1, r2', 'rack is r1 or r2'],
  ['is:bogus', 'there is no state “bogus”'],
])('the search %s says: %s', (text, meaning) => {
  expect(termsOf(text, RACKS).map((it) => it.meaning)).toEqual([meaning]);
});

test('a node is asked without curly quotes, with composed letters, and for both kinds of i', () => {
  expect(conditionOf('“u\u0308 i”', ['name'])).toBe('(name~"^(?s).*ü (i|İ)")');
});
