// Chooses the control for a schema, and turns values into its text and back.

import type { JsonSchema } from '../api/types';
import { labelsOf } from '../change/labels';
import { parse, yaml } from './yaml';

export type Control = 'choice' | 'word' | 'number' | 'lines' | 'text' | 'yaml';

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
  const isLine = (it: unknown) => typeof it === 'string' && it === it.trim() && it !== '' && !it.includes('\n');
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

/** Undefined for an empty text. Throws if the text cannot be read. */
export function valueOf(control: Control, schema: JsonSchema, text: string): unknown {
  const word = text.trim();
  if (!word) return undefined;
  switch (control) {
    case 'choice':
      return choicesOf(schema)?.find((it) => String(it) === word) ?? word;
    case 'number':
      // The node says what is wrong with anything else.
      return String(Number(word)) === word ? Number(word) : word;
    case 'lines':
      return word
        .split('\n')
        .map((it) => it.trim())
        .filter((it) => it && !it.startsWith('#'));
    case 'yaml':
      return parse(text);
    case 'word':
      return word;
    case 'text':
      return text;
  }
}

/** A field of a form. */
export interface Field {
  name: string;
  schema: JsonSchema;
  control: Control;
  /** Its text when the form was opened. */
  original: string;
}

export function fieldOf(name: string, schema: JsonSchema, value: unknown): Field {
  // JSON Schema cannot say that a text has several lines.
  const control = ['contents', 'script', 'readme', 'ca', 'chain', 'private_key'].includes(name)
    ? 'text'
    : controlOf(schema, value);
  return { name, schema, control, original: textOf(control, value) };
}

export const changedFields = (fields: Field[], texts: Record<string, string | undefined>) =>
  fields.filter((it) => (texts[it.name] ?? it.original) !== it.original);

/** The values of the fields that somebody has changed. Throws with the name of one that cannot be read. */
export function changedValues(fields: Field[], texts: Record<string, string | undefined>) {
  return Object.fromEntries(
    changedFields(fields, texts).map(({ name, control, schema }) => {
      const text = texts[name] ?? '';
      if (name === 'labels' && /^[^:=\s]+\s*=/.test(text.trim())) return [name, labelsOf(text)];
      try {
        return [name, valueOf(control, schema, name === 'macs' ? text.replace(/[,;\s]+/g, '\n') : text)];
      } catch (error) {
        throw new Error(`\`${name}\` is not valid YAML: ${(error as Error).message}`, { cause: error });
      }
    }),
  );
}
