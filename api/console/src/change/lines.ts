// The difference between two versions of an object, as lines of YAML.

import { structuredPatch } from 'diff';
import { yaml } from '../edit/yaml';

const DIFF_MS = 1000;

/** Each line begins with `+`, `-` or a space. `…` stands between the parts. */
export function linesOf(before: unknown, after: unknown, context: number): string[] {
  const [old = '', changed = ''] = [before, after].map((it) => (it == null ? '' : yaml(withoutEmpty(it))));
  const patch = structuredPatch('', '', old, changed, '', '', { context, timeout: DIFF_MS });
  if (!patch) return [' The versions differ too much to be compared.'];
  return patch.hunks.flatMap((it, at) => (at && context ? [' …', ...it.lines] : it.lines));
}

const isEmpty = (value: unknown) => value == null || (typeof value === 'object' && !Object.keys(value).length);

/** Leaves out the fields at the top that have nothing in them. */
export const withoutEmpty = (object: unknown) =>
  typeof object === 'object' && object && !Array.isArray(object)
    ? Object.fromEntries(Object.entries(object).filter(([, value]) => !isEmpty(value)))
    : object;
