// What `DataTable.svelte` does without a browser: the order of rows, the widths of columns, and the export.

import type { Snippet } from 'svelte';
import { spelled } from '../site/unseen';
import { groupBy } from '../site/words';

type Value = string | number | null | undefined;

export interface Column<T> {
  /** Names it in the URL and in the choice of columns. */
  id: string;
  title: string;
  /** Its title in an export, if scripts know it by another one. */
  csvTitle?: string;
  /** An export has it after the others, so that those keep the positions that scripts know. */
  isExportedLast?: boolean;
  /** What is shown, sorted and exported. */
  text: (item: T) => Value;
  /** What it sorts by, if not by its text. */
  order?: (item: T) => Value;
  link?: (item: T) => string | undefined;
  /** What is shown, if not its text. */
  cell?: Snippet<[T]>;
  /** In characters, if its cell shows more than its text. */
  width?: number;
  /** All that its cell shows. With this, the column keeps the room to show it in two lines. */
  wholeText?: (item: T) => string;
  /** Its text is a time, and is shown as an age. */
  isTime?: boolean;
  isMono?: boolean;
  /** It is hidden until somebody chooses it. */
  isExtra?: boolean;
  /** A phone hides it until somebody chooses it. */
  isWide?: boolean;
}

const MAC = /^[0-9a-f]{2}(:[0-9a-f]{2}){5}/;

/** A key that puts `m2` before `m10`, and 10.0.0.9 before 10.0.0.10. Comparing keys is much faster than a collator. */
function keyOf(value: Value): string | number | undefined {
  if (typeof value === 'number') return value;
  const text = value?.toLowerCase();
  if (!text) return undefined;
  return MAC.test(text) ? text : text.replace(/\d+/g, (digits) => digits.padStart(20, '0'));
}

/** The items in the order of `sort`: the id of a column, or `-` and the id. Empty cells come last in both directions. */
export function sorted<T>(items: T[], columns: Column<T>[], sort = ''): T[] {
  const column = columns.find((it) => it.id === sort.replace(/^-/, ''));
  if (!column) return items;
  const direction = sort.startsWith('-') ? -1 : 1;
  const valueOf = column.order ?? column.text;
  const keyed = items.map((item) => ({ item, key: keyOf(valueOf(item)) }));
  keyed.sort(({ key: one }, { key: other }) => {
    if (one === other) return 0;
    if (one === undefined) return 1;
    if (other === undefined) return -1;
    return one < other ? -direction : direction;
  });
  return keyed.map((it) => it.item);
}

/** The row above the items that have the same value. */
export class Group<T> {
  readonly title: string;
  readonly items: T[];

  constructor(title: string, items: T[]) {
    this.title = title;
    this.items = items;
  }
}

/** The items keep their order within each group. Those without a value come last. */
export function grouped<T>(items: T[], by: Column<T>): Group<T>[] {
  const groups = groupBy(sorted(items, [by], by.id), (item) => String(by.text(item) ?? ''));
  return groups.map(([value, members]) => new Group(value ? `${by.title}: ${value}` : `${by.title} not set`, members));
}

/** The width of a digit in a table, and that of any sign in the fixed font. */
const DIGIT_REM = 0.53;
const MONO_REM = 0.49;
/** How many digits wider a capital, `m` or `w` may be. */
const BROADER = 0.55;
/** The width of "in 12 days". */
const AGE_WIDTH = 10;
/** No column takes more, and one that is not the first gives way down to the least. */
const FIRST_MOST_REM = 44;
const MOST_REM = 28;
const LEAST_REM = 6;
const MONO_LEAST_REM = 10;

/** The room that the broadest of these texts needs. */
export function remOf(texts: string[], isMono = false): number {
  let most = 0;
  for (const text of texts) {
    const broad = isMono ? 0 : (text.match(/[A-Zmw]/g)?.length ?? 0);
    most = Math.max(most, text.length + broad * BROADER);
  }
  return most * (isMono ? MONO_REM : DIGIT_REM);
}

/** How narrow and how wide each column may be. Only rows in the window exist, so the browser cannot tell. */
export function widthsOf<T>(items: T[], columns: Column<T>[], isNarrow = false): { least: number; most: number }[] {
  return columns.map(({ title, text, wholeText, width, isTime, isMono }, at) => {
    const texts = isTime ? [] : items.map((it) => String((wholeText ?? text)(it) ?? ''));
    const head = remOf([`${title} ↑`]);
    const needed = Math.max(head, remOf(texts, isMono), (width ?? (isTime ? AGE_WIDTH : 0)) * DIGIT_REM);

    const most = Math.min(needed, at ? MOST_REM : FIRST_MOST_REM);
    const twoLines = wholeText && !isNarrow ? needed / 2 : 0;
    const least = Math.max(head, twoLines, isMono ? MONO_LEAST_REM : LEAST_REM);
    return { least: at ? Math.min(least, most) : most, most };
  });
}

const FORMULA = /(?<=^|[;\n])(?=[ "']*[=+\-@＝＋－＠])/g;
/** What a spreadsheet would change: leading zeros, long numbers, `12E34`, versions such as `1.10`, and `1-2`. */
const NUMBER = /^(0\d+|\d{12,}|\d+e\d+|\d+\.\d+|\d{1,4}([-/:]\d{1,2}){1,2})$/i;

/** A cell that stays text in a spreadsheet. The import of sheets takes both guards off again. */
function guarded(value: Value): string {
  if (typeof value === 'number') return String(value);
  const text = spelled(value ?? '')
    .replaceAll('\t', ' ')
    .replace(/\r\n?/g, '\n');
  if (NUMBER.test(text)) return `="${text}"`;
  // A spreadsheet that expects semicolons begins a cell after each, and may begin a row at a line break.
  return text.replace(FORMULA, "'");
}

const quoted = (cell: string) => (/[",;\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell);

/** The rows as CSV (RFC 4180). The mark at its start tells Excel that it is UTF-8. */
export function csvOf<T>(items: T[], shown: Column<T>[]): string {
  const last = shown.filter((column) => column.isExportedLast);
  const columns = [...shown.filter((column) => !column.isExportedLast), ...last];
  const rows = [
    columns.map((column) => column.csvTitle ?? column.title),
    ...items.map((item) => columns.map((it) => it.text(item))),
  ];
  const lines = rows.map((cells) => `${cells.map(guarded).map(quoted).join(',')}\r\n`);
  return `\ufeff${lines.join('')}`;
}
