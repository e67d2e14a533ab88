// Finds all that is wrong in a form. A node names all values that it cannot read, but only the first that breaks a
// rule. So the dry run is repeated without what is known to be wrong.

import { isMap } from '../api/fields';
import type { Fields, Schema } from '../api/types';

export interface Fault {
  /** Such as `pools[0]`. Empty if it is about no field. */
  path: string;
  text: string;
}

type Problem = Partial<Schema['Problem']> & { detail: string };

/** A dry run. It fails with an error that has a `problem`, or lists what it has refused. */
type Trial = (object: Fields) => Promise<{ refused: { reason: string; code?: string; field?: string }[] }>;

/** Each round is a request. Hardly a form has more mistakes. */
const ROUNDS_MAX = 12;
/** Stands in for a wrong name, so that the other fields can be tried. */
const STAND_IN = 'example';

export const isWithin = (path: string, outer: string) =>
  path === outer || path.startsWith(`${outer}.`) || path.startsWith(`${outer}[`);

export const faultsIn = (faults: Fault[], path: string) => faults.filter((it) => isWithin(it.path, path));

/** The faults that belong to none of these fields. */
export const faultsBeside = (faults: Fault[], fields: { path: string }[]) =>
  faults.filter((fault) => !fields.some((it) => isWithin(fault.path, it.path)));

const topOf = (path: string) => path.split(/[.[]/, 1)[0] ?? '';

/** What a refusal says of fields. The review tells everything else. */
function faultsOf({ code, field, detail, problems }: Problem, object: Fields, key: string): Fault[] {
  if (code === 'exists' && key in object) return [{ path: key, text: `This ${key} is taken.` }];
  if (code !== 'invalid') return [];
  const listed = (problems ?? []).filter((it) => typeof it === 'object');
  return (listed.length ? listed : [{ field, detail }]).flatMap((it) => {
    const path = it.field;
    if (!path) return [];
    const text = it.detail.startsWith(`${path}: `) ? it.detail.slice(path.length + 2) : it.detail;
    return [{ path, text: text.replace(/^(is|must) /, 'This $1 ') }];
  });
}

async function refusalsOf(trial: Trial, object: Fields, key: string): Promise<Fault[]> {
  try {
    const { refused } = await trial(object);
    return refused.flatMap(({ reason, code, field }) =>
      faultsOf({ detail: reason, code, field } as Problem, object, key),
    );
  } catch (error) {
    const { problem } = error as { problem?: Problem };
    return problem ? faultsOf(problem, object, key) : [];
  }
}

/** The positions of the rows of a list that have no fault. */
const goodRows = (name: string, rows: unknown[], faults: Fault[]) =>
  [...rows.keys()].filter((at) => !faultsIn(faults, `${name}[${at}]`).length);

/** The object without its wrong rows and entries, and without the fields that are `dropped`. */
function without(object: Fields, faults: Fault[], dropped: Set<string>): Fields {
  const entries = Object.entries(object).flatMap(([name, value]): [string, unknown][] => {
    if (dropped.has(name) || faults.some((it) => it.path === name)) return [];
    if (Array.isArray(value)) return [[name, goodRows(name, value, faults).map((at) => value[at] as unknown)]];
    if (!isMap(value)) return [[name, value]];
    const good = Object.entries(value).filter(([key]) => !faultsIn(faults, `${name}.${key}`).length);
    return [[name, Object.fromEntries(good)]];
  });
  const standIn = faults.some((it) => it.path === 'name') ? { name: STAND_IN } : {};
  return { ...Object.fromEntries(entries), ...standIn };
}

/** A path in what was tried, as a path in the whole object. */
function inWhole(path: string, object: Fields, faults: Fault[]): string {
  return path.replace(/^(\w+)\[(\d+)\]/, (all, name: string, at: string) => {
    const rows = object[name];
    return Array.isArray(rows) ? `${name}[${goodRows(name, rows, faults)[Number(at)] ?? at}]` : all;
  });
}

/** The `known` faults of an object, and all that nodes find in its fields. The field `key` names the object. */
export async function findFaults(object: Fields, trial: Trial, known: Fault[] = [], key = 'name'): Promise<Fault[]> {
  const faults = [...known];
  const dropped = new Set<string>();
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const tried = without(object, faults, dropped);
    const found = (await refusalsOf(trial, tried, key)).map((it) => ({
      ...it,
      path: inWhole(it.path, object, faults),
    }));
    // That something is left out may be the cause of a later refusal.
    const isOwn = ({ path }: Fault) => round === 0 || topOf(path) in tried;
    const isKnown = ({ path }: Fault) => faults.some((it) => isWithin(it.path, path) || isWithin(path, it.path));
    const fresh = found.filter((it) => isOwn(it) && !isKnown(it));
    const stubborn = found.map((it) => topOf(it.path)).filter((it) => it in tried && !dropped.has(it));
    if (fresh.length) faults.push(...fresh);
    else if (stubborn.length) stubborn.forEach((it) => dropped.add(it));
    else break;
  }
  return faults;
}
