// Turns what somebody types into a condition of the API, for lists that are too long for the browser.

import type { JsonSchema } from '../api/types';
import { isAddress, isNetwork, macDigits, wordsOf } from './filter';

/** The API takes 32 patterns, and a word needs one for each field. Further words count as one phrase. */
const WORDS_MAX = 4;

/** No name or description is longer, and the condition must fit into a URL. */
const LETTERS_MAX = 200;

/** The fields by which objects are found, beside their key. */
const FIELDS = ['name', 'address', 'mac', 'machine', 'cidr', 'serial', 'system', 'description'];

export const LEASE_FIELDS = ['address', 'mac', 'hostname', 'subnet'];

/** The fields of a kind that are searched. Its key comes first. */
export function searchedFields(key: string, schema: JsonSchema = {}): string[] {
  return [key, ...FIELDS.filter((it) => it !== key && it in (schema.properties ?? {}))];
}

const quoted = (text: string) => `"${text.replace(/["\\]/g, '\\$&')}"`;

/** A regular expression, because the API reads other patterns in many ways. Only `*` and `?` are special. `İ` counts as `i`. */
function expressionOf(word: string): string {
  const plain = word.replace(/[\\.+()|[\]{}^$]/g, '\\$&').replace(/[iİ]/g, '(i|İ)');
  if (!/[*?]/.test(word)) return `^(?s).*${plain}`;
  return `^${plain.replaceAll('?', '.').replace(/\*+/g, '.*')}$`;
}

function testOf(field: string, word: string): string {
  if (field === 'address' && isAddress(word)) return `address=${word}`;
  if (field === 'address' && isNetwork(word)) return `address in ${word}`;
  const digits = field === 'mac' && macDigits(word);
  return `${field}~${quoted(digits ? `^.*${[...digits].join(':?')}` : expressionOf(word))}`;
}

/** The words that a node is asked for. */
export const wordsToAsk = (text: string) =>
  wordsOf(text.slice(0, LETTERS_MAX))
    .map((word) => word.replaceAll('"', ''))
    .filter(Boolean);

/** Each word must be in one of the fields. Empty if there is no word. */
export function conditionOf(text: string, fields: string[]): string {
  const words = wordsToAsk(text);
  const phrase = words.splice(WORDS_MAX - 1).join(' ');
  const anyField = (word: string) => `(${fields.map((field) => testOf(field, word)).join(' or ')})`;
  return [...words, phrase].filter(Boolean).map(anyField).join(' and ');
}
