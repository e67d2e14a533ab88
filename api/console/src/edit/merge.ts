// Puts my changes of an object on top of those that others have saved meanwhile.

import { diffArrays } from 'diff';
import { isMap } from '../api/fields';
import type { Fields } from '../api/types';

const isSame = (one: unknown, other: unknown) => JSON.stringify(one) === JSON.stringify(other);

/** Which items of a list are gone, and what is new before each item and after the last. A changed item is gone and new. */
function editsOf(base: unknown[], edited: unknown[]) {
  const isGone: boolean[] = [];
  const added = [...base, undefined].map((): unknown[] => []);
  for (const part of diffArrays(base, edited, { comparator: isSame })) {
    if (part.added) added[isGone.length]?.push(...part.value);
    else isGone.push(...part.value.map(() => part.removed));
  }
  /** What stands for an item that is gone: itself if it was moved, or else what is new in its place. */
  const successors = (at: number) => {
    const moved = added.flat().filter((it) => isSame(it, base[at]));
    return moved.length ? moved : (added[at + 1] ?? []);
  };
  return { isGone, added, successors };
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
    // Nobody can tell whether two changes of one item fit together, so none are mixed.
    const overruled = base.flatMap((_, at) => {
      if (!my.isGone[at] || !their.isGone[at] || isSame(my.successors(at), their.successors(at))) return [];
      clashes.push(`${path}[${at}]`);
      return their.successors(at);
    });
    const leftOut = [...my.added.flat(), ...overruled];
    return my.added.flatMap((added, at) => {
      const theirNew = their.added[at]?.filter((item) => !leftOut.some((it) => isSame(it, item))) ?? [];
      return [...theirNew, ...added, ...(at < base.length && !my.isGone[at] && !their.isGone[at] ? [base[at]] : [])];
    });
  }

  function ofValues(path: string, base: unknown, mine: unknown, theirs: unknown): unknown {
    if (isSame(base, mine) || isSame(mine, theirs)) return theirs;
    if (isSame(base, theirs)) return mine;
    // An absent list or map is an empty one.
    const all = [base, mine, theirs];
    const [lists, maps] = [all.map((it) => it ?? []), all.map((it) => it ?? {})];
    if (lists.every(Array.isArray)) return ofLists(path, ...(lists as [unknown[], unknown[], unknown[]]));
    if (maps.every(isMap)) return ofMaps(path, ...(maps as [Fields, Fields, Fields]));
    clashes.push(path);
    return mine;
  }

  return { merged: ofMaps('', base, mine, theirs), clashes };
}
