// Chooses the control for a schema, and turns values into its text and back.

import { numberSpelled } from '../api/json';
import type { JsonSchema } from '../api/types';
import { withLineEnds } from './line-ends';
import { SECRET, asSecret, isSecret, isText } from './secrets';
import { labelOf } from './words';
import { parse, yaml } from './yaml';

/** `any` is for a new value without a type. */
export type Control = 'choice' | 'word' | 'number' | 'lines' | 'text' | 'yaml' | 'any';

/** The schema without the `null` of an optional field. */
export const essence = (schema: JsonSchema): JsonSchema => {
  const [only, ...others] = schema.anyOf?.filter((it) => it.type !== 'null') ?? [];
  return only && !others.length ? { ...only, ...schema, anyOf: undefined } : schema;
};

const typesOf = (schema: JsonSchema) => [schema.type ?? []].flat().filter((it) => it !== 'null');

export function choicesOf(given: JsonSchema): unknown[] | undefined {
  const schema = essence(given);
  return schema.enum?.filter((it) => it !== null) ?? (typesOf(schema).join() === 'boolean' ? [true, false] : undefined);
}

export function controlOf(given: JsonSchema, value?: unknown): Control {
  const schema = essence(given);
  const types = typesOf(schema);
  // Lines are trimmed, and one that begins with `#` is a comment.
  const isLine = (it: unknown) => typeof it === 'string' && it === it.trim() && /^[^#\n][^\n]*$/.test(it);
  if (choicesOf(schema)) return 'choice';
  if (types.join() === 'integer' || types.join() === 'number') return 'number';
  if (types.join() === 'string')
    return [value, ...(schema.examples ?? [])].some((it) => String(it).includes('\n')) ? 'text' : 'word';
  const hasTexts = schema.items ? typesOf(schema.items).join() === 'string' : types.includes('string');
  const fitsLines = value == null || (Array.isArray(value) && value.every(isLine));
  return types.includes('array') && !types.includes('object') && hasTexts && fitsLines ? 'lines' : 'yaml';
}

export function textOf(control: Control, value: unknown): string {
  if (value == null || (typeof value === 'object' && !Object.keys(value).length)) return '';
  if (control === 'lines' && Array.isArray(value)) return value.join('\n');
  return control === 'yaml' || typeof value === 'object' ? yaml(value).trimEnd() : String(value);
}

/** Such as `1.10`, and too short to be rounded. */
const DECIMAL = /^(?=.{3,16}$)-?\d+\.\d+$/;

/** A list, a map, or an integer or truth value, which quotes make a text. Two braces begin a template. */
const AS_YAML = /^(\[|\{(?!\{)|("?)(0|-?[1-9]\d*|true|false)\2$)/;

/** Undefined for an empty text. Throws if the text cannot be read. */
export function valueOf(control: Control, schema: JsonSchema, text: string): unknown {
  const word = text.trim();
  if (!word) return undefined;
  switch (control) {
    case 'choice':
      return choicesOf(schema)?.find((it) => String(it) === word) ?? word;
    case 'number':
      // The node says what is wrong with anything else.
      return numberSpelled(word) ?? (DECIMAL.test(word) ? Number(word) : word);
    case 'lines':
      return word
        .split('\n')
        .map((it) => it.trim())
        .filter((it) => it && !it.startsWith('#'));
    case 'yaml':
      return parse(text, schema);
    case 'any':
      return AS_YAML.test(word) ? parse(text, schema) : text;
    case 'word':
      return word;
    case 'text':
      return text;
  }
}

/** How a field is made of others: see `parts.ts`. */
export type Shape = 'group' | 'rows' | 'pools' | 'pairs' | 'params';

/** A field of a form. */
export interface Field {
  /** Its name in the object that has it. */
  name: string;
  /** Names its text in the form. It stays when rows move. */
  id: string;
  /** Where it stands in the object now, as the errors of nodes say it: `rules[0].kinds`. */
  path: string;
  label: string;
  schema: JsonSchema;
  control: Control;
  shape?: Shape;
  /** Its value and its text when the form was opened. */
  value: unknown;
  original: string;
  isRequired?: boolean;
  isSecret?: boolean;
  /** Whether it is a param. Templates and errors use its name, so that is shown too. */
  isParam?: boolean;
}

/** The texts of a form that differ from the original ones, by the ids of their fields. */
export type Texts = Record<string, string | undefined>;

/** JSON Schema cannot say that a text has several lines. */
const WITH_LINES = ['contents', 'script', 'readme', 'ca', 'chain', 'private_key', 'user-data'];

/** A field with one control. That of a stored secret is empty. */
export function fieldOf(name: string, given: JsonSchema, value: unknown): Field {
  const schema = value === SECRET ? asSecret(given) : given;
  const shown = value === SECRET ? undefined : value;
  const isSecretText = isSecret(schema) && isText(schema) && typeof (shown ?? '') === 'string';
  const control =
    WITH_LINES.includes(name) && typeof (shown ?? '') === 'string'
      ? 'text'
      : controlOf(isSecretText ? { type: 'string', examples: schema.examples } : schema, shown);
  const original = textOf(control, shown);
  return {
    name,
    id: name,
    path: name,
    label: labelOf(name),
    schema,
    control,
    value,
    original,
    isSecret: isSecret(schema),
  };
}

/** An empty field keeps a stored secret, so the wish to remove it has a text of its own. */
export const removalId = ({ id }: Field) => `${id}!`;

/** An example for a field that shows neither a value nor a default. It stands outside, so that it looks like neither. */
export function exampleOf({ control, schema, original, isSecret }: Field): string {
  if (isSecret || control === 'choice' || original || textOf(control, schema.default)) return '';
  return /(for example|such as):?\s+`/i.test(schema.description ?? '') ? '' : textOf(control, schema.examples?.[0]);
}

export const textIn = (texts: Texts, field: Field) =>
  (Object.hasOwn(texts, field.id) ? texts[field.id] : undefined) ?? field.original;

/** The value of a field with one control. Throws if its text cannot be read. */
export function typedValue({ name, control, schema, original, isSecret }: Field, text: string): unknown {
  if (isSecret && (control === 'word' || control === 'text')) return text || undefined;
  if (isSecret && control === 'lines') return text ? text.split(/\r?\n/).filter(Boolean) : undefined;
  if (control === 'text') return valueOf(control, schema, withLineEnds(original, text));
  // None of these has a space or a comma, so people may also write them side by side.
  const isWords = name === 'macs' || schema.items?.format === 'ipv4';
  try {
    return valueOf(control, schema, isWords && control === 'lines' ? text.replace(/[,;\s]+/g, '\n') : text);
  } catch (error) {
    throw new Error(`This is not valid YAML: ${(error as Error).message}`, { cause: error });
  }
}
