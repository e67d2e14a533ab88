// The schemas of the API say which values are secrets. These are taken as typed, and stand on no screen.

import { isMap } from '../api/fields';
import type { JsonSchema } from '../api/types';

/** Stands for a secret, in the answers of nodes and in command lines. */
export const SECRET = '<secure>';

export const isSecret = (schema: JsonSchema) => schema.format === 'password';

export const asSecret = (schema: JsonSchema): JsonSchema => ({ ...schema, format: 'password' });

/** Whether a secret is a text. Some schemas allow only the empty one, for "none". */
export const isText = ({ type, properties, maxLength }: JsonSchema) =>
  (type ? [type].flat().includes('string') : !properties) && maxLength !== 0;

/** The schema of a field of a map. Whether it is a secret can depend on the fields `beside` it. */
export function schemaAt(schema: JsonSchema, name: string, beside: (name: string) => unknown): JsonSchema {
  const { properties, additionalProperties: others } = schema;
  const own = properties?.[name] ?? (typeof others === 'object' ? others : {});
  if (isSecret(schema)) return asSecret(own);
  if (!own['x-secret-if'] || beside(own['x-secret-if']) !== true) return own;
  // The default of a param has the type that its declaration names.
  const { type, maxLength } = (beside('schema') ?? {}) as JsonSchema;
  return asSecret({ ...own, type, maxLength });
}

const mapped = (fields: object, change: (name: string, value: unknown) => unknown) =>
  Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, change(name, value)]));

/** The value with `SECRET` in place of its secrets. */
export function masked(value: unknown, schema: JsonSchema = {}): unknown {
  if (isSecret(schema)) return value == null || value === '' ? value : SECRET;
  if (Array.isArray(value)) return value.map((it) => masked(it, schema.items));
  if (!isMap(value)) return value;
  const beside = (name: string) => value[name];
  return mapped(value, (name, it) => masked(it, schemaAt(schema, name, beside)));
}

/** Rows may have been reordered, so one with a name is known by that. */
const counterpart = (row: unknown, at: number, rows: unknown[]) =>
  (isMap(row) && row.name !== undefined && rows.find((it) => isMap(it) && it.name === row.name)) || rows[at];

/** The value, with some of its parts taken from the same places in `other`. */
function mixed(value: unknown, other: unknown, takes: (own: unknown, other: unknown) => boolean): unknown {
  if (takes(value, other)) return other;
  if (Array.isArray(value) && Array.isArray(other))
    return value.map((it, at) => mixed(it, counterpart(it, at, other), takes));
  return isMap(value) && isMap(other) ? mapped(value, (name, it) => mixed(it, other[name], takes)) : value;
}

/** Hides in a value what is hidden in another version of it. */
export const maskedAs = (value: unknown, shown: unknown) =>
  mixed(value, shown, (own, other) => own != null && typeof other === 'string' && other.includes(SECRET));

/** Puts back the secrets that `masked` has taken out of `typed`. */
export const unmasked = (value: unknown, typed: unknown) =>
  mixed(value, typed, (own, other) => own === SECRET && other !== undefined);
