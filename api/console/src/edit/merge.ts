// Puts my changes of an object on top of those that others have saved meanwhile.

import { diffArrays } from 'diff';
import { isMap } from '../api/fields';
import type { Fields } from '../api/types';

const isSame = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);

/** What has become of each item of a list, and what is new before each item and after the last. */
function editsOf(base: unknown[], edited: unknown[]) {
  const items: unknown[] = [];
  const added = [...base, undefined].map((): unknown[] => []);
  let gone: number[] = [];
  for (const part of diffArrays(base, edited, { comparator: isSame })) {
    if (!part.added) gone = part.removed ? part.value.map((_, at) => items.length + at) : [];
    for (const item of part.value) {
      // A row that stands in place of another is that row, changed.
      const changed = part.added && isMap(item) ? gone.shift() : undefined;
      if (changed !== undefined) items[changed] = item;
      else if (part.added) added[items.length]?.push(item);
      else items.push(part.removed ? undefined : item);
    }
  }
  return { items, added };
}

/** The object with the changes of both. Where they clash, mine count, and `clashes` has the paths. */
export function merge(base: Fields, mine: Fields, theirs: Fields): { merged: Fields; clashes: string[] } {
  const clashes: string[] = [];

  function ofMaps(path: string, base: Fields, mine: Fields, theirs: Fields): Fields {
    const entries = Object.keys({ ...theirs, ...mine }).map((name) => [
      name,
      ofValues(path ? `${path}.${name}` : name, base[name], mine[name], theirs[name]),
    ]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as Fields;
  }

  function ofLists(path: string, base: unknown[], mine: unknown[], theirs: unknown[]): unknown[] {
    const [my, their] = [editsOf(base, mine), editsOf(base, theirs)];
    const myNew = my.added.flat();
    return my.added.flatMap((added, at) => {
      const theirNew = their.added[at]?.filter((item) => !myNew.some((it) => isSame(it, item))) ?? [];
      const item = ofValues(`${path}[${at}]`, base[at], my.items[at], their.items[at], true);
      return [...theirNew, ...added, ...(item === undefined ? [] : [item])];
    });
  }

  function ofValues(path: string, base: unknown, mine: unknown, theirs: unknown, isRow = false): unknown {
    if (isSame(base, mine) || isSame(mine, theirs)) return theirs;
    if (isSame(base, theirs)) return mine;
    // An absent list or map is an empty one, but an absent row was removed.
    const all = [base, mine, theirs];
    const [lists, maps] = [all.map((it) => it ?? []), all.map((it) => it ?? (isRow ? undefined : {}))];
    if (lists.every(Array.isArray)) return ofLists(path, ...(lists as [unknown[], unknown[], unknown[]]));
    if (maps.every(isMap)) return ofMaps(path, ...(maps as [Fields, Fields, Fields]));
    clashes.push(path);
    return mine;
  }

  return { merged: ofMaps('', base, mine, theirs), clashes };
}
