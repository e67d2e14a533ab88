// Fields that are made of others: groups, rows and params. What nobody has typed into keeps its value as it is.

import { isMap } from '../api/fields';
import type { Fields, JsonSchema } from '../api/types';
import type { Fault } from './faults';
import { essence, fieldOf, removalId, textIn, typedValue, type Field, type Shape, type Texts } from './form';
import { SECRET, isSecret, isText, schemaAt } from './secrets';
import { rowWord, spelled } from './words';

const WORD = { type: 'string' };
const POOL: JsonSchema = { type: 'object', properties: { first: WORD, last: WORD }, required: ['first'] };
const PAIR: JsonSchema = { type: 'object', properties: { name: WORD, value: WORD }, required: ['name'] };

const isString = (it: unknown) => typeof it === 'string';

/** Nothing for a value that does not fit its schema. It then stays YAML, so that none of it is lost. */
function shapeOf(name: string, schema: JsonSchema, value: unknown): Shape | undefined {
  const types = [schema.type].flat().filter((it) => it !== 'null');
  const list = value ?? [];
  const map = value ?? {};
  if (types.join() === 'array' && Array.isArray(list)) {
    if (name === 'pools' && list.every(isString)) return 'pools';
    if (schema.items?.properties && list.every(isMap)) return 'rows';
  }
  if (types.join() === 'object' && isMap(map)) {
    const entry = schema.additionalProperties;
    if (schema.properties) return name === 'params' ? 'params' : 'group';
    if (isMap(entry) && entry.type === 'string' && Object.values(map).every(isString)) return 'pairs';
  }
}

/** A secret such as a login has a field for each part, so that none is read as YAML. */
const shapeOfSecret = ({ schema, value }: Field): Shape | undefined =>
  schema.properties && !isText(schema) && (value == null || value === SECRET || isMap(value)) ? 'group' : undefined;

/** A field of an object, with parts where it can have them. */
export function shapedField(name: string, schema: JsonSchema, value: unknown): Field {
  const field = fieldOf(name, schema, value);
  return { ...field, shape: field.isSecret ? shapeOfSecret(field) : shapeOf(name, essence(schema), value) };
}

export function paramField(name: string, schema: JsonSchema, value: unknown): Field {
  const field = fieldOf(name, schema, value);
  const shape = field.isSecret ? shapeOfSecret(field) : undefined;
  const param = { ...field, path: `params.${name}`, label: spelled(name), shape, isParam: true };
  // YAML would cut a text such as `Welcome: rack #12`, and no schema says that it is none.
  const isUntyped = Object.keys(schema).every((it) => it === 'description' || schema[it as keyof JsonSchema] == null);
  if (field.isSecret || !isUntyped) return param;
  if (value === undefined) return { ...param, control: 'any' };
  return isString(value) ? { ...param, control: 'text', original: value } : param;
}

/** Some fields of an object, or of its field `outer`. */
export function fieldsOf(names: string[], schema: JsonSchema, values: Fields, texts: Texts, outer?: Field): Field[] {
  const known = new Map(Object.entries(values));
  const make = outer?.shape === 'params' ? paramField : shapedField;
  const beside = (name: string) => valueIn(fieldNamed(name), texts, []);
  const fieldNamed = (name: string): Field => ({
    ...make(name, schemaAt(schema, name, beside), known.get(name)),
    ...(outer && { id: `${outer.id}.${name}`, path: `${outer.path}.${name}` }),
    isRequired: schema.required?.includes(name),
  });
  return names.map(fieldNamed);
}

/** The rows that a field had when the form was opened. */
function rowsOf({ shape, value }: Field): Fields[] {
  if (shape === 'pairs') return Object.entries(value ?? {}).map(([name, value]) => ({ name, value }));
  if (shape !== 'pools') return (value ?? []) as Fields[];
  return ((value ?? []) as string[]).map((pool) => {
    const [first, ...rest] = pool.split('-');
    return { first, last: rest.join('-') };
  });
}

const listId = (field: Field) => `${field.id}#`;

function originalKeys(field: Field): string[] {
  if (field.shape === 'group') return Object.keys(essence(field.schema).properties ?? {});
  return Object.keys(field.shape === 'params' ? (field.value ?? {}) : rowsOf(field));
}

/** Which parts a field has now: the numbers of its rows, or names. */
export const keysOf = (field: Field, texts: Texts) =>
  texts[listId(field)]?.split('\n').filter(Boolean) ?? originalKeys(field);

export function setKeys(field: Field, texts: Texts, keys: string[]) {
  texts[listId(field)] = keys.join('\n');
}

export const addRow = (field: Field, texts: Texts) =>
  setKeys(field, texts, [...keysOf(field, texts), crypto.randomUUID()]);

function schemaOfRow({ shape, schema }: Field): JsonSchema {
  const { items = {}, additionalProperties: value } = essence(schema);
  if (shape !== 'pairs') return shape === 'pools' ? POOL : items;
  const hasSecrets = typeof value === 'object' && isSecret(value);
  return hasSecrets ? { ...PAIR, properties: { name: WORD, value }, required: ['name', 'value'] } : PAIR;
}

function rowOf(field: Field, texts: Texts, key: string, at: number, value: unknown): Field {
  const schema = schemaOfRow(field);
  const id = `${field.id}[${key}]`;
  const name = texts[`${id}.name`]?.trim() ?? (value as Fields | undefined)?.name;
  const path = field.shape === 'pairs' && name ? `${field.path}.${String(name)}` : `${field.path}[${at}]`;
  const label = `${spelled(rowWord(field.name))} ${at + 1}`;
  return { name: key, id, path, label, schema, control: 'yaml', shape: 'group', value, original: '' };
}

export function partsOf(field: Field, texts: Texts): Field[] {
  if (!field.shape) return [];
  const keys = keysOf(field, texts);
  if (field.shape !== 'group' && field.shape !== 'params') {
    const rows = rowsOf(field);
    return keys.map((key, at) => rowOf(field, texts, key, at, rows[Number(key)]));
  }
  // A stored secret is kept or replaced as a whole.
  const isKept = field.value === SECRET && !keys.some((name) => texts[`${field.id}.${name}`]);
  const values = isKept ? Object.fromEntries(keys.map((name) => [name, SECRET])) : mapIn(field);
  return fieldsOf(keys, essence(field.schema), values, texts, field);
}

const mapIn = ({ value }: Field) => (isMap(value) ? value : {});

export function isChanged(field: Field, texts: Texts): boolean {
  if (!field.shape) return textIn(texts, field) !== field.original || Boolean(texts[removalId(field)]);
  const hasOtherParts = keysOf(field, texts).join() !== originalKeys(field).join();
  return hasOtherParts || partsOf(field, texts).some((it) => isChanged(it, texts));
}

function pairsOf(rows: [Field, Fields][], faults: Fault[]): Fields {
  const pairs = new Map<string, unknown>();
  for (const [{ path }, { name, value }] of rows) {
    if (!name) faults.push({ path, text: 'The name is missing.' });
    else if (pairs.has(String(name))) faults.push({ path, text: 'This name is there twice.' });
    else pairs.set(String(name), value ?? '');
  }
  return Object.fromEntries(pairs);
}

/** The value of a field now. What cannot be read is left out, and added to `faults`. */
function valueIn(field: Field, texts: Texts, faults: Fault[]): unknown {
  if (!isChanged(field, texts)) return field.value;
  if (!field.shape) {
    try {
      return typedValue(field, textIn(texts, field));
    } catch (error) {
      faults.push({ path: field.path, text: (error as Error).message });
      return undefined;
    }
  }
  const parts = partsOf(field, texts).map((it) => [it, valueIn(it, texts, faults)] as [Field, Fields | undefined]);
  const given = parts.filter((part): part is [Field, Fields] => part[1] !== undefined);
  // An empty row counts, so that the errors of nodes name the right rows.
  const rows = parts.map(([, row]) => row ?? {});
  if (!given.length) return undefined;
  switch (field.shape) {
    case 'rows':
      return withoutEmptyEnd(rows);
    case 'pools':
      return withoutEmptyEnd(rows).map(({ first, last }) => [first, last].filter(Boolean).join('-'));
    case 'pairs':
      return pairsOf(given, faults);
    case 'group':
    case 'params':
      return { ...unknownTo(field), ...Object.fromEntries(given.map(([{ name }, value]) => [name, value])) };
  }
}

const withoutEmptyEnd = (rows: Fields[]) => rows.slice(0, rows.findLastIndex((it) => Object.keys(it).length) + 1);

/** What a group has beyond its schema. A newer node may know more fields than this page. */
function unknownTo(field: Field): Fields {
  const known = originalKeys(field);
  return Object.fromEntries(Object.entries(mapIn(field)).filter(([name]) => !known.includes(name)));
}

export const changedFields = (fields: Field[], texts: Texts) => fields.filter((it) => isChanged(it, texts));

/** The values of the fields that somebody has changed, and all that cannot be read. */
export function changedValues(fields: Field[], texts: Texts): { values: Fields; faults: Fault[] } {
  const faults: Fault[] = [];
  const values = changedFields(fields, texts).map((it) => [it.name, valueIn(it, texts, faults)]);
  return { values: Object.fromEntries(values) as Fields, faults };
}
