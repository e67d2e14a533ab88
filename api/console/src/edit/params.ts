// The declared params, as forms need them.

import schemas from 'virtual:schemas';
import type { JsonSchema, Schema } from '../api/types';
import type { Texts } from './form';
import { keysOf, shapedField } from './parts';
import { asSecret } from './secrets';

const ALWAYS_SECRET = schemas.machines?.properties?.params?.['x-secrets'] ?? [];

export function schemaOfParam({ name, schema, description, secure }: Schema['Param']): JsonSchema {
  const given = { ...(typeof schema === 'object' ? schema : {}), description: description ?? '' };
  return secure || ALWAYS_SECRET.includes(name) ? asSecret(given) : given;
}

/** The schema of a field `params`. */
export const schemaOfParams = (declared: Schema['Param'][]): JsonSchema => ({
  type: 'object',
  properties: Object.fromEntries([
    ...ALWAYS_SECRET.map((name) => [name, asSecret({})] as const),
    ...declared.map((it) => [it.name, schemaOfParam(it)] as const),
  ]),
});

/** The names of the params that have a row in a form, once a row was added or removed. */
export const addedParams = (texts: Texts) => keysOf(shapedField('params', schemaOfParams([]), undefined), texts);

/** A new param whose declaration the user may not read can be a secret, so it counts as one. */
export const withUnreadable = (declared: Schema['Param'][], added: string[], isReadable: (name: string) => boolean) => [
  ...declared,
  ...added.filter((name) => !isReadable(name)).map((name) => ({ name, secure: true }) as Schema['Param']),
];
