// Reads machines of which the names are known.

import { readAll } from '../api/request';
import { named } from './words';

/** A condition has at most 16 KiB, and is longer in a URL. */
const CONDITION_MAX = 4000;

/** The condition for these machines, or none if they are so many that all must be read. */
export function namedIfFew(names: string[]): string | undefined {
  const where = named(names);
  return where.length > CONDITION_MAX ? undefined : where;
}

/** Some fields of these machines, beside their names. */
export async function readChosen<T extends { name: string }>(names: string[], fields: string[]): Promise<T[]> {
  if (!names.length) return [];
  const query = { where: namedIfFew(names), fields: ['name', ...fields].join() };
  const { items } = await readAll<T>('/search/machines', query);
  const chosen = new Set(names);
  return items.filter(({ name }) => chosen.has(name));
}
