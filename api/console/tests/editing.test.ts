// What is typed into a form is stored as it is, and takes nothing from others.

import { expect, test } from 'vitest';
import type { Fields, JsonSchema } from '../src/api/types';
import { findFaults } from '../src/edit/faults';
import { fieldOf, removalId } from '../src/edit/form';
import { withLineEnds } from '../src/edit/line-ends';
import { merge } from '../src/edit/merge';
import { changedValues, fieldsOf, paramField, partsOf, shapedField } from '../src/edit/parts';
import { SECRET, masked, maskedAs, unmasked } from '../src/edit/secrets';
import { parse } from '../src/edit/yaml';

const PASSWORD = { format: 'password' };
const WORD = { type: 'string' };
const PARAM: JsonSchema = {
  properties: { default: { 'x-secret-if': 'secure' }, schema: {}, secure: { type: 'boolean' } },
};
const HEADERS = { type: 'object', additionalProperties: { ...WORD, ...PASSWORD } };
const ODD = ['!Passw0rd', 'hunter2 #x', '&x abc', 'a: x', '#Passw0rd', ' spaced ', '007', 'true', 'a\n  b\n'];

test.each(ODD)('the secret %j is taken as typed', (text) => {
  for (const schema of [PASSWORD, { ...WORD, ...PASSWORD }]) {
    expect(changedValues([paramField('pw', schema, SECRET)], { pw: text }).values).toEqual({ pw: text });
  }
  const texts = { secure: 'true', default: text };
  expect(changedValues(fieldsOf(['default'], PARAM, {}, texts), texts).values).toEqual({ default: text });
  const headers = shapedField('headers', HEADERS, { Token: SECRET });
  expect(changedValues([headers], { 'headers[0].value': text }).values).toEqual({ headers: { Token: text } });
});

test('the field of a stored secret is empty, and keeps it until it is removed', () => {
  const field = fieldOf('secret', {}, SECRET);
  expect(field).toMatchObject({ original: '', isSecret: true });
  expect(changedValues([field], { secret: '' }).values).toStrictEqual({});
  expect(changedValues([field], { [removalId(field)]: 'yes' }).values).toStrictEqual({ secret: undefined });
});

test('a secret with parts is replaced as a whole, and each part is taken as typed', () => {
  const schema = { ...PASSWORD, type: ['object', 'string'], maxLength: 0, properties: { user: WORD, password: WORD } };
  const login = paramField('login', schema, SECRET);
  expect(partsOf(login, {}).map((it) => [it.isSecret, it.value])).toEqual(Array(2).fill([true, SECRET]));
  expect(changedValues([login], { 'login.password': '#a b' }).values).toEqual({ login: { password: '#a b' } });
});

test('a secret default has the type of its param', () => {
  const texts = { default: '1234' };
  const fields = fieldsOf(['default'], PARAM, { secure: true, schema: { type: 'integer' } }, texts);
  expect(fields[0]?.isSecret).toBe(true);
  expect(changedValues(fields, texts).values).toEqual({ default: 1234 });
});

test.each(['!Passw0rd', 'Passw0rd #x', '&Passw0rd abc', '#Passw0rd', '*Passw0rd', '|Passw0rd', '"a" Passw0rd'])(
  'YAML refuses the secret %s, and does not quote it',
  (text) => {
    const read = () => parse(`pw: ${text}\nother: 1\n`, { properties: { pw: PASSWORD } });
    expect(read).toThrow();
    expect(read).not.toThrow(/Passw0rd/);
  },
);

test('secrets are masked by their schema, and come back unless they are replaced', () => {
  const schema = { properties: { headers: HEADERS, declares: { items: PARAM } } };
  const typed = { headers: { A: 'one', B: 'two' }, declares: [{ secure: true, default: 'x' }, { default: 'y' }] };
  const shown = masked(typed, schema) as Fields;
  expect(shown).toEqual({
    headers: { A: SECRET, B: SECRET },
    declares: [{ secure: true, default: SECRET }, { default: 'y' }],
  });
  expect(unmasked({ ...shown, headers: { A: SECRET, B: 'new' } }, typed)).toEqual({
    ...typed,
    headers: { A: 'one', B: 'new' },
  });
  expect(maskedAs({ headers: { A: 'one', B: null } }, shown)).toEqual({ headers: { A: SECRET, B: null } });
});

test.each<[string, unknown, unknown, unknown, unknown]>([
  ['both add to a list', ['a'], ['a', 'm'], ['a', 't'], ['a', 't', 'm']],
  ['both begin a list', undefined, ['m'], ['t'], ['t', 'm']],
  ['both add the same', ['a'], ['x', 'a'], ['a', 'x'], ['x', 'a']],
  ['each removes an item', ['a', 'b', 'c'], ['b', 'c'], ['a', 'b'], ['b']],
  ['I empty a list', ['a'], undefined, ['a', 't'], ['t']],
  ['I empty a map', { a: 1 }, undefined, { a: 1, t: 2 }, { t: 2 }],
  ['each changes another row', [{ a: 1 }, { b: 1 }], [{ a: 2 }, { b: 1 }], [{ a: 1 }, { b: 2 }], [{ a: 2 }, { b: 2 }]],
])('nothing is lost if %s', (_, base, mine, theirs, merged) => {
  expect(merge({ it: base }, { it: mine }, { it: theirs })).toEqual({ merged: { it: merged }, clashes: [] });
});

test.each([
  ['change one row', [{ a: 1, b: 1 }], [{ a: 2, b: 1 }], [{ a: 1, b: 2 }]],
  ['enlarge one pool', ['1-5'], ['1-7'], ['1-9']],
  ['move and remove one item', ['a', 'b', 'c'], ['b', 'c', 'a'], ['b', 'c']],
])('if two people %s, their changes are not mixed', (_, base, mine, theirs) => {
  expect(merge({ it: base }, { it: mine }, { it: theirs })).toEqual({ merged: { it: mine }, clashes: ['it[0]'] });
});

test('where both have changed the same, mine counts, and that is told', () => {
  const base = { params: { a: 1 }, rules: [{ a: 1 }, { b: 1 }] };
  const mine = { params: { a: 2 }, rules: [{ b: 1 }] };
  const theirs = { params: { a: 3 }, rules: [{ a: 1, t: 1 }, { b: 1 }] };
  expect(merge(base, mine, theirs)).toEqual({ merged: mine, clashes: ['params.a', 'rules[0]'] });
});

test.each([
  ['a\r\nb\r\n', 'a\nnew\nb\nend', 'a\r\nnew\r\nb\r\nend'],
  ['a\nb\r\nc\n', 'new\na\nb\nc\n', 'new\na\nb\r\nc\n'],
  ['a\n', 'a\nb\n', 'a\nb\n'],
])('%j keeps its line ends', (original, edited, stored) => {
  expect(withLineEnds(original, edited)).toBe(stored);
  expect(changedValues([fieldOf('script', WORD, original)], { script: edited }).values).toEqual({ script: stored });
});

test('each line of a secret list is taken as typed', () => {
  const field = paramField('keys', { type: 'array', items: WORD, ...PASSWORD }, SECRET);
  const { values } = changedValues([field], { [field.id]: '#Passw0rd\n spaced \n' });
  expect(values).toEqual({ keys: ['#Passw0rd', ' spaced '] });
});

test('an edit of a list keeps a stored item that looks like a comment', () => {
  const field = paramField('rooms', { type: 'array', items: WORD }, ['#ops', 'lab']);
  const { values } = changedValues([field], { [field.id]: field.original.replace('lab', 'hall') });
  expect(values).toEqual({ rooms: ['#ops', 'hall'] });
});

test('a key that is taken is told at its field, whatever its name', async () => {
  const problem = { code: 'exists', detail: 'in any words' };
  const trial = async ({ address }: Fields) => {
    if (address) throw Object.assign(new Error(), { problem });
    return { refused: [] };
  };
  expect(await findFaults({ address: '10.0.0.5' }, trial, [], 'address')).toEqual([
    { path: 'address', text: 'This address is taken.' },
  ]);
});

test.each([
  ['Welcome: rack #12', 'Welcome: rack #12'],
  ['one\ntwo', 'one\ntwo'],
  ['{{ machine.name }}', '{{ machine.name }}'],
  ['007', '007'],
  ['7', 7],
  ['[vim, git]', ['vim', 'git']],
])('%j for a param without a schema is stored as %j', (typed, stored) => {
  const field = paramField('motd', {}, undefined);
  expect(changedValues([field], { [field.id]: typed }).values).toEqual({ motd: stored });
});
