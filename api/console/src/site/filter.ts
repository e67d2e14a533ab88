// The search field of machines. Each word must hold: a part of a name, MAC, address or label, or `label=value`.

import { STATES, stateOf, type Machine } from './machine';

export interface Term {
  /** As it was typed. */
  typed: string;
  /** What was understood. */
  meaning: string;
  holds: (machine: Machine) => boolean;
}

const texts = new WeakMap<Machine, string>();

function textOf(machine: Machine): string {
  let text = texts.get(machine);
  if (text === undefined) {
    const { name, macs = [], address, uuid, labels, bootenv } = machine;
    const pairs = Object.entries(labels ?? {}).flat();
    text = [name, ...macs, address, bootenv, ...pairs].join('\n').toLowerCase();
    texts.set(machine, (text = `\n${text}\n\0${uuid}`));
  }
  return text;
}

/** `*` and `?` as in a shell, and ranges such as `[01-10]`. */
function pattern(glob: string): (text: string) => boolean {
  const ranges: [number, number][] = [];
  const source = glob.replace(/\[(\d+)-(\d+)\]|\*+|[^\w-]/gu, (sign, from?: string, to?: string) => {
    if (from === undefined)
      return sign.startsWith('*') ? '.*' : sign === '?' ? '.' : `\\u{${sign.codePointAt(0)?.toString(16)}}`;
    ranges.push([Number(from), Number(to)]);
    return '(\\d+)';
  });
  const expression = new RegExp(`^${source}$`, 'iu');
  return (text) => {
    const found = expression.exec(text);
    return (
      found !== null && ranges.every(([from, to], at) => Number(found[at + 1]) >= from && Number(found[at + 1]) <= to)
    );
  };
}

function term(typed: string): Term {
  const word = typed.replaceAll('"', '');
  const lower = word.toLowerCase();
  const is = (meaning: string, holds: Term['holds']) => ({ typed, meaning, holds });
  const [, label, negated, value = ''] = /^(?:labels\.)?([^=!]+)(!?)==?(.*)$/.exec(word) ?? [];
  if (label) {
    const fits = pattern(value || '*');
    const own = (it: Machine) => new Map(Object.entries(it.labels ?? {})).get(label);
    const of = (it: Machine) =>
      own(it) ?? (label === 'name' || label === 'bootenv' || label === 'address' ? it[label] : undefined);
    const holds = (it: Machine) => (of(it) != null && fits(of(it) ?? '')) !== Boolean(negated);
    return is(`${label} is${negated ? ' not' : ''} ${value || 'set'}`, holds);
  }
  if (lower === 'is:locked') return is('locked', (it) => Boolean(it.locked));
  if (lower === 'is:on' || lower === 'is:off')
    return is(`switched ${lower.slice(3)}`, (it) => it.power?.state === lower.slice(3));
  if (lower.startsWith('is:') && Object.hasOwn(STATES, lower.slice(3))) {
    return is(lower.slice(3), (it) => stateOf(it) === lower.slice(3));
  }
  if (/[*?]|\[\d+-\d+\]/.test(word)) {
    const fits = pattern(word);
    return is(`name or address fits ${word}`, (it) => fits(it.name) || fits(it.address ?? ''));
  }
  // A whole address means this one, and not all that begin so.
  if (/^\d+(\.\d+){3}$/.test(word)) return is(`address ${word}`, (it) => it.address === word || it.name === word);
  // Switches and labels on boxes write MACs with dashes, dots or nothing.
  // PXELINUX puts `01-` first, and BSD leaves out leading zeros.
  const mac = /^(01-)?[0-9a-f]{1,2}([:-][0-9a-f]{1,2}){5}$/.test(lower)
    ? lower.replace(/\b\w\b/g, '0$&').slice(-17)
    : lower;
  const digits = mac.replace(/[:.-]/g, '');
  const isMac = /^[0-9a-f]{6,12}$/.test(digits) && /^([0-9a-f]{2}[:-]?|[0-9a-f]{4}\.?)+[0-9a-f]?$/.test(mac);
  const hasMac = (it: Machine) => isMac && (it.macs ?? []).some((own) => own.replaceAll(':', '').includes(digits));
  // A short part of a UUID would fit by chance.
  const has = (it: Machine) => (lower.length < 8 ? textOf(it).slice(0, -36) : textOf(it)).includes(lower);
  return is(`has ${word}`, (it) => has(it) || hasMac(it));
}

/** Whole names or addresses of several machines mean each of them, as in a list that was pasted from a ticket. */
export function termsOf(text: string, machines: Machine[] = []): Term[] {
  const words = text.replace(/\s+(?=!?=)|(?<=\s!?==?)\s+/g, '').match(/(?:[^\s,;"]|"[^"]*"?)+/g) ?? [];
  const asked = new Set(words.map((it) => it.toLowerCase()));
  const keysOf = (it: Machine) => [it.name.toLowerCase(), it.address ?? '', ...(it.macs ?? [])];
  const named = new Set(words.length > 1 ? machines.filter((it) => keysOf(it).some((key) => asked.has(key))) : []);
  if (named.size < 2) return words.map(term);
  const listed = words.filter((it) => !/=|^is:/.test(it));
  const meaning = `${named.size} of ${listed.length} listed`;
  const list: Term = { typed: listed.join(), meaning, holds: (it) => named.has(it) };
  return [list, ...words.filter((it) => !listed.includes(it)).map(term)];
}

/** The word that finds the machines with this label. `?` stands for a sign that would mean something else. */
export function labelWord(name: string, value: string): string {
  const plain = value.replace(/["*[]/g, '?');
  return /[\s,;]/.test(plain) ? `${name}="${plain}"` : `${name}=${plain}`;
}

export function filtered(machines: Machine[], text: string): Machine[] {
  const terms = termsOf(text, machines);
  return terms.length ? machines.filter((machine) => terms.every((it) => it.holds(machine))) : machines;
}

/** The text of these terms with this word, or without it if it is there. */
export function toggled(terms: Term[], word: string): string {
  const words = terms.map((it) => it.typed);
  const others = words.filter((it) => it !== word && !(it.startsWith('is:') && word.startsWith('is:')));
  return (words.includes(word) ? others : [...others, word]).join(' ');
}
