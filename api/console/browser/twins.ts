// Two objects of every kind, made from the examples of the OpenAPI document. They clash neither with each other nor
// with what other chapters have made.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { kindsIn } from '../src/api/kinds.ts';
import type { Fields, JsonSchema, Kind } from '../src/api/types.ts';

/** The description of each twin has it, and its key too unless that is an address. */
export const PREFIX = 'twin-';

export interface Twin {
  /** 1 or 2. */
  number: number;
  key: string;
  fields: Fields;
}

export interface Pair {
  kind: Kind;
  twins: Twin[];
}

export const isMap = (value: unknown): value is Fields => value?.constructor === Object;

function keyPair(number: number): Fields {
  const host = `${PREFIX}${number}.example.org`;
  const wishes = `-noenc -newkey rsa:2048 -subj /CN=${host} -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:${host}`;
  const both = execFileSync('openssl', ['req', '-x509', ...wishes.split(' '), '-keyout', '-'], {
    encoding: 'utf8',
    stdio: 'pipe',
  });
  const at = both.indexOf('-----BEGIN CERTIFICATE');
  return { private_key: both.slice(0, at), chain: both.slice(at) };
}

/** The fields for which an example cannot serve. */
const OWN_FIELDS: Record<string, (number: number) => Fields> = {
  certificates: keyPair,
  expected: (number) => ({ serial: `TWIN${number}` }),
  // The example would accept the discovered machines of other chapters.
  rules: (number) => ({ match: { serial: `TWIN-RULE${number}` } }),
};

/** The key of an example is replaced wherever it stands, so the twins of a kind name the twins of another. */
function varied(value: unknown, number: number, keys: unknown[], server: string): unknown {
  const inner = (part: unknown) => varied(part, number, keys, server);
  if (Array.isArray(value)) return value.map(inner);
  if (isMap(value)) return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, inner(part)]));
  if (typeof value !== 'string') return value;
  const moved = value
    .replace(/^10\.77\./, `10.20${number}.`)
    .replace(/^2001:db8:77:/, `2001:db8:20${number}:`)
    .replace(/^52:54:00:00:/, `02:20:0${number}:00:`)
    .replace(/^(https?):\/\/[^/]+/, `$1://${server}/${number}`);
  return moved === value && keys.includes(value) ? `${PREFIX}${number}-${value}` : moved;
}

function exampleOf({ one, key }: Kind, schema: JsonSchema): Fields {
  const [example] = schema.examples ?? [];
  assert.ok(isMap(example), `the kind ${one} lacks an example; give its schema \`examples\``);
  assert.ok(typeof example[key] === 'string', `the example of the kind ${one} lacks its key, \`${key}\``);
  assert.ok(schema.properties?.description, `the kind ${one} lacks the field \`description\``);
  return example;
}

const textsIn = (value: unknown): unknown[] =>
  value && typeof value === 'object' ? Object.values(value).flatMap(textsIn) : [value];

/** In the order in which they can be created. All their URLs lead to `server`, as nodes may call them. */
export function pairs(server: string): Pair[] {
  const document = readFileSync(`${import.meta.dirname}/../../../docs/reference/openapi.json`, 'utf8');
  const all = kindsIn(document).map(({ kind, schema }) => ({ kind, example: exampleOf(kind, schema) }));
  const keys = all.map(({ kind, example }) => example[kind.key]);
  const namesAnother = ({ kind, example }: (typeof all)[number]) =>
    textsIn({ ...example, [kind.key]: null }).some((text) => keys.includes(text));
  return [...all.filter((one) => !namesAnother(one)), ...all.filter(namesAnother)].map(({ kind, example }) => {
    // There is only one object of settings, and its key is fixed.
    if (kind.plural === 'settings') return { kind, twins: [{ number: 1, key: String(example[kind.key]), fields: {} }] };
    const twinOf = (number: number): Twin => {
      const own = { ...OWN_FIELDS[kind.plural]?.(number), description: `${PREFIX}${number}` };
      const fields: Fields = { ...(varied(example, number, keys, server) as Fields), ...own };
      return { number, key: String(fields[kind.key]), fields };
    };
    return { kind, twins: [twinOf(1), twinOf(2)] };
  });
}
