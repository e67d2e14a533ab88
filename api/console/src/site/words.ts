// Numbers, sizes and times as people read them, and words as a shell takes them.

import { toJson } from '../api/json';

export const number = (count: number) => count.toLocaleString('en');

export const count = (many: number, one: string, several = `${one}s`) =>
  `${number(many)} ${many === 1 ? one : several}`;

export const capital = (text: string) => text.replace(/^./, (letter) => letter.toUpperCase());

/** Puts `m2` before `m10`. */
export const compareNames = new Intl.Collator('en', { numeric: true }).compare;

/** The first few names of many. */
export const some = (names: string[], most = 5) =>
  names.slice(0, most).join(', ') + (names.length > most ? ` and ${number(names.length - most)} more` : '');

export function size(bytes: number): string {
  const step = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), 4);
  const value = bytes / 1000 ** step;
  return `${value.toFixed(step && value < 10 ? 1 : 0)} ${['B', 'kB', 'MB', 'GB', 'TB'][step]}`;
}

/** A size in the units of layouts and of `lsblk`, in which `30G` is 30 GiB. */
export function binarySize(mebibytes: number): string {
  const step = Math.min(Math.floor(Math.log2(Math.max(mebibytes, 1)) / 10), 2);
  return `${Number((mebibytes / 1024 ** step).toFixed(1))} ${['MiB', 'GiB', 'TiB'][step]}`;
}

export function duration(ms: number): string {
  const secs = Math.max(0, Math.round(ms / 1000));
  if (secs < 90) return `${secs} s`;
  if (secs < 90 * 60) return `${Math.round(secs / 60)} min`;
  if (secs < 48 * 3600) return `${Math.round(secs / 3600)} h`;
  return `${Math.round(secs / 86400)} days`;
}

const CLOCK = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const EXACT = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'long' });

export const clock = (time: string | number) => CLOCK.format(new Date(time));
export const exact = (time: string | number) => EXACT.format(new Date(time));

/** A value in one line. */
export const line = (value: unknown): string =>
  value == null ? '' : typeof value === 'string' ? value : toJson(value);

/** A command line. Each word is quoted if a shell would change it. */
export const command = (...words: string[]) =>
  ['muster', ...words].map((it) => (/^[\w@%+=:,./-]+$/.test(it) ? it : `'${it.replaceAll("'", `'\\''`)}'`)).join(' ');

/** A command with a text on its standard input. */
export function withInput(commandLine: string, text: string): string {
  let end = 'END';
  while (text.split('\n').includes(end)) end += '_';
  return `${commandLine} <<'${end}'\n${text.replace(/\n?$/, '\n')}${end}`;
}

/** The condition for the objects with these names. */
export const named = (names: string[]) => `name in (${names.map((it) => JSON.stringify(it)).join(',')})`;

export function groupBy<T>(items: Iterable<T>, key: (item: T) => string): [string, T[]][] {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const name = key(item);
    if (!groups.get(name)?.push(item)) groups.set(name, [item]);
  }
  return [...groups];
}

/** A text as searches compare it: in lower case, with composed letters, and with `i` for `İ`. */
export const folded = (text: string) => text.normalize().toLowerCase().replaceAll('i\u0307', 'i');
