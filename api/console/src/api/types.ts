// The types of the API. `npm run types` generates `schema.d.ts` from the OpenAPI document.

import type { components, paths } from './schema';

export type Schema = components['schemas'];

type Json<Operation> = Operation extends { responses: { 200: { content: { 'application/json': infer T } } } }
  ? T
  : never;

/** The answer of each path below `/api/v1` that can be read as JSON. */
export type Answers = {
  [P in keyof paths as P extends `/api/v1${infer Path}` ? Path : never]: Json<paths[P]['get']>;
};

/** Any object, lease or node. */
export type Fields = Record<string, unknown>;

/** A kind of object. */
export interface Kind {
  one: string;
  plural: string;
  /** The field that names an object. */
  key: string;
  /** False if its objects are uploaded. */
  isCreated: boolean;
}

/** The parts of JSON Schema that forms and completion use. */
export interface JsonSchema {
  type?: string | string[];
  description?: string;
  enum?: unknown[];
  'x-enum-descriptions'?: string[];
  default?: unknown;
  examples?: unknown[];
  format?: string;
  maxLength?: number;
  writeOnly?: boolean;
  /** It is a secret if this field beside it is true. */
  'x-secret-if'?: string;
  /** The params that are secrets without being declared so. */
  'x-secrets'?: string[];
  required?: string[];
  properties?: Record<string, JsonSchema>;
  additionalProperties?: JsonSchema | boolean;
  propertyNames?: JsonSchema;
  items?: JsonSchema;
  anyOf?: JsonSchema[];
}
