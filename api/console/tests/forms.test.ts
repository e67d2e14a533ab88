import { expect, test } from 'vitest';
import type { Fields, JsonSchema } from '../src/api/types';
import { copyOfSystem, wayTo, type Bootenv } from '../src/edit/copy';
import { findFaults } from '../src/edit/faults';
import type { Texts } from '../src/edit/form';
import { addRow, changedValues, partsOf, setKeys, shapedField } from '../src/edit/parts';
import { labelOf } from '../src/edit/words';
import { MATCHES_MAX, blocksOf, matchesOf, piecesOf } from '../src/pages/jobs/log';

const WORD = { type: 'string' };
const WORDS = { type: 'array', items: WORD };
const PAIRS = { type: 'object', additionalProperties: WORD };
const RULES: JsonSchema = { type: 'array', items: { type: 'object', properties: { verbs: WORDS, selector: PAIRS } } };

test.each([
  ['cidr', 'Network'],
  ['dns_servers', 'DNS servers'],
  ['timeout_secs', 'Timeout (seconds)'],
  ['constructor', 'Constructor'],
])('the field %s is called %s', (name, label) => expect(labelOf(name)).toBe(label));

test('pools are rows of a first and a last address', () => {
  const pools = shapedField('pools', WORDS, ['10.0.0.1-10.0.0.9', '10.0.0.20', '10.0.0.30']);
  const texts: Texts = { 'pools[0].last': '10.0.0.8' };
  setKeys(pools, texts, ['0', '2']);
  addRow(pools, texts);
  addRow(pools, texts);
  texts[`${partsOf(pools, texts)[2]?.id}.first`] = '10.0.0.40';
  expect(changedValues([pools], texts).values).toEqual({ pools: ['10.0.0.1-10.0.0.8', '10.0.0.30', '10.0.0.40'] });
  expect(partsOf(pools, texts)[1]?.path).toBe('pools[1]');
});

test('a changed row keeps all that was not typed into, also fields that the page does not know', () => {
  const rules = shapedField('rules', RULES, [{ verbs: ['read'], selector: { rack: ' r1', spare: '' }, newer: 1 }]);
  expect(changedValues([rules], {}).values).toEqual({});
  expect(changedValues([rules], { 'rules[0].verbs': 'write' }).values).toEqual({
    rules: [{ verbs: ['write'], selector: { rack: ' r1', spare: '' }, newer: 1 }],
  });
});

test('a value that does not fit its rows stays YAML', () => {
  expect(shapedField('rules', RULES, ['read']).shape).toBeUndefined();
  expect(shapedField('labels', PAIRS, { rack: [1] }).shape).toBeUndefined();
});

test('all that cannot be read is told at once', () => {
  const fields = [shapedField('labels', PAIRS, { a: '1', b: '2', c: '3' }), shapedField('disk', {}, undefined)];
  const { faults } = changedValues(fields, { 'labels[1].name': 'a', 'labels[2].name': '', disk: '{a: [' });
  expect(faults.map((it) => it.path)).toEqual(['labels.a', 'labels[2]', 'disk']);
});

/** Names only the first mistake, as nodes do for their rules. */
async function node({ name, pools = [], options = {}, mac }: Fields) {
  const row = (pools as string[]).indexOf('bad');
  const field = [
    'zz' in (options as Fields) && 'options.zz',
    name === 'a b' && 'name',
    row >= 0 && `pools[${row}]`,
    (mac === 'bad' || !mac) && (mac ? 'mac' : 'client_id'),
  ].find(Boolean);
  if (field) throw Object.assign(new Error(), { problem: { code: 'invalid', field, detail: `${field}: is wrong` } });
  return { refused: [] };
}

test('a form finds every mistake at its place, and none that comes from leaving one out', async () => {
  const object = { name: 'a b', pools: ['bad', 'good', 'bad'], options: { zz: '1', 42: 'x' }, mac: 'bad' };
  const faults = await findFaults(object, node);
  expect(faults.map((it) => it.path)).toEqual(['options.zz', 'name', 'pools[0]', 'pools[2]', 'mac']);
  expect(faults[0]?.text).toBe('This is wrong');
  expect(await findFaults({ name: 'a', mac: 'good' }, node)).toEqual([]);
});

test('the refusal for one of several machines is told at the field that it names', async () => {
  const refused = [{ reason: 'too large', code: 'invalid', field: 'params.mtu' }];
  const faults = await findFaults({ params: { mtu: 1e6 } }, () => Promise.resolve({ refused }));
  expect(faults).toEqual([{ path: 'params.mtu', text: 'too large' }]);
});

test('a refusal that is about no field is left to the review', async () => {
  const refuse = () => Promise.reject(Object.assign(new Error(), { problem: { code: 'unrenderable', detail: 'no' } }));
  expect(await findFaults({ name: 'a' }, refuse)).toEqual([]);
});

test('a copy of a system has its own templates only on the way to the one that is copied', () => {
  const templates = [
    { name: 'seed', contents: `it's {% include "late" %} {% include 'keys' %}` },
    { name: 'late', contents: 'echo' },
    { name: 'keys', contents: 'ssh' },
    { name: 'unused', contents: '{% include "late" %}' },
  ];
  const files = [
    { path: 'a', template: 'seed' },
    { path: 'b', template: 'keys' },
  ];
  const bootenv = { name: 'debian', files, kernel_args: '{% include "late" %}' } as Bootenv;
  expect(wayTo('unused', bootenv, templates)).toEqual([]);
  expect(copyOfSystem(bootenv, wayTo('late', bootenv, templates), 'my')).toMatchObject([
    { name: 'my/seed', contents: `it's {% include "my/late" %} {% include 'keys' %}` },
    { name: 'my/late', contents: 'echo' },
    { name: 'my', files: [{ template: 'my/seed' }, { template: 'keys' }], kernel_args: '{% include "my/late" %}' },
  ]);
});

test('the blocks of a log lose nothing, are short, and stay when it grows', () => {
  const log = 'a line\n'.repeat(10_000) + 'x'.repeat(100_000);
  const blocks = blocksOf(log);
  expect(blocks.map((it) => it.text).join('')).toBe(log);
  expect(Math.max(...blocks.map((it) => it.text.length))).toBeLessThan(20_000);
  expect(blocksOf(`${log}\nmore`).slice(0, blocks.length - 1)).toEqual(blocks.slice(0, -1));
});

test('a search in a log takes signs as they are, in any case', () => {
  const text = 'ok [Error] and [error]';
  const pieces = piecesOf({ start: 0, text }, matchesOf(text, '[error]'), 7);
  expect(pieces.map((it) => it.text)).toEqual(['ok ', '[Error]', ' and ', '[error]', '']);
  expect(matchesOf('a'.repeat(50_000), 'a')).toHaveLength(MATCHES_MAX);
});
