// Reads the kinds of objects from the OpenAPI document, for the build and for the browser test of all kinds.

import type { JsonSchema, Kind } from './types.ts';

interface OpenApi {
  paths: Record<string, { get?: { operationId: string }; post?: object }>;
  components: { schemas: Record<string, JsonSchema> };
}

/** Each kind, with the schema of what people write of it. */
export function kindsIn(document: string): { kind: Kind; schema: JsonSchema }[] {
  const { paths, components } = JSON.parse(document) as OpenApi;
  return Object.entries(paths).flatMap(([path, { get }]) => {
    const [, plural] = /^\/api\/v1\/history\/(\w+)\//.exec(path) ?? [];
    const one = get?.operationId.replace('get_history_of_', '');
    if (!plural || !one) return [];
    const name = one.replace(/^./, (letter) => letter.toUpperCase());
    const schema = components.schemas[`${name}Write`];
    // An apply needs only the kind and the key of an object.
    const [key, ...others] = components.schemas[`${name}Apply`]?.required?.filter((field) => field !== 'kind') ?? [];
    if (!schema || !key || others.length)
      throw new Error(`The kind ${one} needs the schemas ${name}Write and ${name}Apply, which requires one key.`);
    return [{ kind: { one, plural, key, isCreated: paths[`/api/v1/${plural}`]?.post !== undefined }, schema }];
  });
}
