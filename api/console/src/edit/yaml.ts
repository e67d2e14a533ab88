import { isMap, isScalar, isSeq, parseDocument, stringify, type ScalarTag } from 'yaml';
import { Exact, numberSpelled } from '../api/json';
import type { JsonSchema } from '../api/types';
import { asSecret, isSecret, schemaAt } from './secrets';

const EXACT: ScalarTag = {
  tag: 'exact',
  default: true,
  identify: (value) => value instanceof Exact,
  resolve: (text) => new Exact(text),
  stringify: ({ value }) => String(value),
};

export const yaml = (value: unknown) =>
  stringify(value, { lineWidth: 0, aliasDuplicateObjects: false, customTags: [EXACT] });

/** A number that would lose its spelling, such as `0x50` or `1.10`, stays a text unless its schema wants a number. */
function fittedNumber(value: number, typed: string, schemas: JsonSchema[]): unknown {
  const types = schemas.flatMap((it) => it.type ?? []);
  const takesNumber = types.includes('number') || types.includes('integer');
  const takesText = types.includes('string');
  const spelled = numberSpelled(typed);
  if (spelled !== undefined) return spelled instanceof Exact && takesText && !takesNumber ? typed : spelled;
  const isRounded = Math.abs(value) > Number.MAX_SAFE_INTEGER || Number.isNaN(value);
  return takesNumber && !takesText && !isRounded ? value : typed;
}

/** Reads the numbers below a node as the command line does. Refuses a secret of which YAML would drop a part. */
function fit(node: unknown, given: unknown[]) {
  const known = given.filter((it) => it && typeof it === 'object') as JsonSchema[];
  const schemas = known.flatMap((it) => [it, ...(it.anyOf ?? [])]);
  if (isScalar(node) && node.type === 'PLAIN' && (node.comment || node.anchor || node.tag) && schemas.some(isSecret)) {
    throw new Error('Put each secret in quotes, because YAML gives `#`, `&` and `!` a meaning');
  } else if (isScalar(node) && typeof node.value === 'number') {
    node.value = fittedNumber(node.value, node.source ?? '', schemas);
  } else if (isSeq(node)) {
    const inner = schemas.map((it) => (isSecret(it) ? asSecret(it.items ?? {}) : it.items));
    for (const item of node.items) fit(item, inner);
  } else if (isMap(node)) {
    for (const { key, value } of node.items) {
      if (isScalar(key) && typeof key.value === 'number') key.value = key.source;
      const inner = schemas.map((it) => schemaAt(it, String(key), (name) => node.get(name)));
      fit(value, inner);
    }
  }
}

/** What follows a colon quotes the text, which may be a secret. */
const reasonOf = ({ message }: Error) => message.split(/:|\\| at line /, 1)[0]?.trim();

/** Reads YAML, and rounds no integer. */
export function parse(text: string, schema: JsonSchema = {}): unknown {
  const document = parseDocument(text, { merge: true });
  const error = document.errors[0] ?? document.warnings.find((it) => it.code === 'TAG_RESOLVE_FAILED');
  const [place] = error?.linePos ?? [];
  if (error) throw new Error(`${reasonOf(error)}${place ? ` at line ${place.line}, column ${place.col}` : ''}`);
  fit(document.contents, [schema]);
  try {
    return document.toJS();
  } catch (error) {
    throw new Error(reasonOf(error as Error), { cause: error });
  }
}
