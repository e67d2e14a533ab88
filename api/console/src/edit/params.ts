// The declared params, as forms need them.

import schemas from 'virtual:schemas';
import type { JsonSchema, Schema } from '../api/types';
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
