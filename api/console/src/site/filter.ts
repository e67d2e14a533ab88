// The search field of machines. Each word must hold: a part of what is known of a machine, or `label=value`.

import type { Schema } from '../api/types';
import { has as contains, numberOf, rangeOf } from '../pages/addresses/map';
import { holderOf, phaseOfWord, poolOf } from './claims';
import { isFaulty, type Health } from './health';
import { address6Of, network6Of } from './ipv6';
import { addressesOf, installedOs, stateNamed, stateOf, statesOf, statusOf, usesOf, type Machine } from './machine';
import { powerOf } from './power';
import { folded } from './words';

/** What is read of the hardware of all machines. */
export const HARDWARE = [
  'serial',
  'board_serial',
  'vendor',
  'model',
  'processor',
  'arch',
  'cores',
  'memory_gb',
  'bmc_address',
] as const;

/** A machine with what only searches and tables need. */
export type Detailed = Machine & {
  description?: string | null;
  /** What it calls itself in DHCP. */
  hostname?: string | null;
  /** The name of the subnet of its address. */
  subnet?: string;
  health?: Health;
  hardware?: Partial<Pick<Schema['Inventory'], (typeof HARDWARE)[number]>> | null;
};

export interface Term {
  /** As it was typed. */
  typed: string;
  /** What was understood. */
  meaning: string;
  holds: (machine: Detailed) => boolean;
}

export const serialOf = ({ hardware, power }: Detailed) => hardware?.serial || power?.serial;

/** The address of a BMC without its scheme, port and path. */
function bmcHostOf({ bmc, hardware }: Detailed): string | null | undefined {
  if (!bmc || bmc.driver) return hardware?.bmc_address;
  const [, address6, host] = /^(?:[\w+-]+:\/\/)?(?:\[(.*?)\]|([^:/]*))/.exec(bmc.address) ?? [];
  return address6Of(address6 ?? bmc.address) || host;
}

/** What `name=value` means if a machine has no label of that name. */
const FACTS = new Map<string, (machine: Detailed) => string | null | undefined>([
  ['name', (it) => it.name],
  ['address', (machine) => addressesOf(machine)[0]],
  ['hostname', (it) => it.hostname],
  ['subnet', (it) => it.subnet],
  ['bootenv', (it) => it.bootenv],
  ['system', (it) => it.install?.bootenv],
  ['os', installedOs],
  ['serial', serialOf],
  ['bmc', bmcHostOf],
  ['vendor', (it) => it.hardware?.vendor],
  ['model', (it) => it.hardware?.model],
  ['description', (it) => it.description],
  ['pool', (it) => poolOf(it.claim)],
  ['holder', (it) => holderOf(it.claim)],
]);

/** The same, but a plain word does not find these. */
const EXACT_FACTS: typeof FACTS = new Map([
  ['health', (machine: Detailed): string | null | undefined => machine.health?.status],
  ['status', statusOf],
]);

const IDLE_STATES = ['unknown', 'erased', 'cleared', 'rescue', 'netboot'];

const isUsed = (machine: Machine) => usesOf(machine).length > 0;

/** What `is:` finds beside states. */
const TRAITS = new Map<string, (machine: Detailed) => boolean>([
  ['is:faulty', (machine) => isFaulty(machine.health)],
  ['is:locked', (machine) => Boolean(machine.locked)],
  ['is:used', isUsed],
  ['is:in use', isUsed],
  ['is:idle', (machine) => IDLE_STATES.includes(stateOf(machine)) && !isUsed(machine)],
  ['is:unconfirmed', (machine) => machine.install?.phase === 'unconfirmed'],
]);

const texts = new WeakMap<Machine, string>();

function textOf(machine: Detailed): string {
  let text = texts.get(machine);
  if (text === undefined) {
    const { macs = [], uuid, labels, hardware, power } = machine;
    const facts = [...FACTS.values()].map((read) => read(machine));
    const pairs = Object.entries(labels ?? {}).flat();
    text = folded(
      [...facts, ...macs, ...(machine.addresses6 ?? []), hardware?.board_serial, power?.serial, ...pairs].join('\n'),
    );
    texts.set(machine, (text = `\n${text}\n\0${uuid}`));
  }
  return text;
}

const WORD = /(?:[^\s,;"]|"[^"]*"?)+/g;

/** Whether a word asks for a label or a state. */
const isCondition = (word: string) => /=|^is:/i.test(word);

/** The words of a search. Quotes hold several together, and stay. `rack=r1, r2` is one word. */
export function wordsOf(text: string): string[] {
  const plain = text
    .normalize()
    .replace(/[“”„‟]/g, '"')
    .replace(/\s+(?=!?=)|(?<=\s!?==?)\s+/g, '');
  const words: string[] = [];
  let end = 0;
  for (const { 0: word, index } of plain.matchAll(WORD)) {
    const isFurtherValue = plain.slice(end, index).trim() === ',' && words.at(-1)?.includes('=') && !isCondition(word);
    words.push(isFurtherValue ? `${words.pop()},${word}` : word);
    end = index + word.length;
  }
  return words;
}

/** Whether a search can find a machine by its host name. States and labels cannot. */
export const needsHostNames = (text: string) =>
  wordsOf(text).some((word) => /^hostname!?=/i.test(word) || !isCondition(word));

/** Whether it is a whole IPv4 address, as the API writes it. */
export const isAddress = (word: string) => /^(0|[1-9]\d*)(\.(0|[1-9]\d*)){3}$/.test(word) && numberOf(word) >= 0;

/** Whether it is a network such as `10.0.0.0/24`. */
export const isNetwork = (word: string) => isAddress(/^(.*)\/([12]?\d|3[0-2])$/.exec(word)?.[1] ?? '');

/** The digits of a MAC or of a part of one, if the word can be that. */
export function macDigits(word: string): string | undefined {
  const lower = word.toLowerCase();
  // Switches and labels on boxes write MACs with dashes, dots or nothing.
  // PXELINUX puts `01-` first, and BSD leaves out leading zeros.
  const mac = /^(01-)?[0-9a-f]{1,2}([:-][0-9a-f]{1,2}){5}$/.test(lower)
    ? lower.replace(/\b\w\b/g, '0$&').slice(-17)
    : lower;
  const digits = mac.replace(/[:.-]/g, '');
  const isMac = /^[0-9a-f]{6,12}$/.test(digits) && /^([0-9a-f]{2}[:-]?|[0-9a-f]{4}\.?)+[0-9a-f]?$/.test(mac);
  return isMac ? digits : undefined;
}

/** `*` and `?` as in a shell, and ranges such as `[01-10]`. */
function pattern(glob: string): (text: string) => boolean {
  const ranges: [number, number][] = [];
  const source = folded(glob).replace(/\[(\d+)-(\d+)\]|\*+|[^\w-]/gu, (sign, from?: string, to?: string) => {
    if (from === undefined)
      return sign.startsWith('*') ? '.*' : sign === '?' ? '.' : `\\u{${sign.codePointAt(0)?.toString(16)}}`;
    ranges.push([Number(from), Number(to)]);
    return '(\\d+)';
  });
  const expression = new RegExp(`^${source}$`, 'iu');
  return (text) => {
    const found = expression.exec(folded(text));
    return (
      found !== null && ranges.every(([from, to], at) => Number(found[at + 1]) >= from && Number(found[at + 1]) <= to)
    );
  };
}

/** The label of this name, in this case if there is one, or else the fact. */
function valueNamed(machine: Detailed, name: string): string | null | undefined {
  const labels = Object.entries(machine.labels ?? {});
  const lower = folded(name);
  const label = labels.find(([own]) => own === name) ?? labels.find(([own]) => folded(own) === lower);
  return label?.[1] ?? (FACTS.get(lower) ?? EXACT_FACTS.get(lower))?.(machine);
}

/** The values of `label=a,b`. A comma in quotes is part of a value. */
function valuesOf(typed: string): string[] {
  const pieces = typed.match(WORD) ?? [];
  const values = pieces.map((it, at) => (at ? it : it.replace(/^[^=]*==?/, '')));
  return values.map((it) => it.replaceAll('"', ''));
}

function term(typed: string): Term {
  const word = typed.replaceAll('"', '');
  const lower = folded(word);
  const is = (meaning: string, holds: Term['holds']) => ({ typed, meaning, holds });
  const [, label, negated] = /^(?:labels\.)?([^=!]+)(!?)=/.exec(word) ?? [];
  if (label) {
    const values = valuesOf(typed);
    const patterns = values.map((it) => pattern(it || '*'));
    const fitsAny = (value?: string | null) => value != null && patterns.some((fits) => fits(value));
    const holds = (it: Machine) => fitsAny(valueNamed(it, label)) !== Boolean(negated);
    return is(`${label} is${negated ? ' not' : ''} ${values.join(' or ') || 'set'}`, holds);
  }
  const trait = TRAITS.get(lower);
  if (trait) return is(lower.slice(3), trait);
  const phase = phaseOfWord(lower);
  if (phase) return is(lower.slice(3), (it) => it.claim?.phase === phase);
  if (lower === 'is:power-trouble')
    return is('trouble with power', (it) => ['late', 'failed'].includes(powerOf(it.power).tone));
  if (lower === 'is:on' || lower === 'is:off')
    return is(`powered ${lower.slice(3)}`, (it) => it.power?.state === lower.slice(3));
  const state = lower.startsWith('is:') && stateNamed(lower.slice(3));
  if (state) return is(state, (machine) => statesOf(machine).includes(state));
  if (lower.startsWith('is:')) return is(`there is no state “${word.slice(3)}”`, () => false);
  const [address6, isInNetwork6] = [address6Of(word), network6Of(word)];
  if (address6)
    return is(`address ${address6}`, (machine) => [...addressesOf(machine), bmcHostOf(machine)].includes(address6));
  if (isInNetwork6) return is(`address in ${word}`, (machine) => addressesOf(machine).some(isInNetwork6));
  if (/[*?]|\[\d+-\d+\]/.test(word)) {
    const fits = pattern(word);
    return is(`name or address fits ${word}`, (machine) => [machine.name, ...addressesOf(machine)].some(fits));
  }
  // A whole address means this one, and not all that begin so.
  if (/^\d+(\.\d+){3}$/.test(word))
    return is(`address ${word}`, (machine) => [machine.address, machine.name, bmcHostOf(machine)].includes(word));
  if (isNetwork(word)) {
    const network = rangeOf(word);
    return is(`address in ${word}`, (it) => contains(network, numberOf(it.address ?? '')));
  }
  const digits = macDigits(word);
  const hasMac = (it: Machine) => !!digits && (it.macs ?? []).some((own) => own.replaceAll(':', '').includes(digits));
  // A short part of a UUID would fit by chance.
  const has = (it: Machine) => (lower.length < 8 ? textOf(it).slice(0, -36) : textOf(it)).includes(lower);
  return is(`has ${word}`, (it) => has(it) || hasMac(it));
}

/** Whole names or addresses of several machines mean each of them, as in a list that was pasted from a ticket. */
export function termsOf(text: string, machines: Machine[] = []): Term[] {
  const words = wordsOf(text);
  const asked = new Set(words.map((it) => folded(it.replaceAll('"', ''))));
  const keysOf = (it: Machine) => [it.name.toLowerCase(), ...addressesOf(it), ...(it.macs ?? [])];
  const named = new Set(words.length > 1 ? machines.filter((it) => keysOf(it).some((key) => asked.has(key))) : []);
  const listed = words.filter((it) => !isCondition(it));
  const tight = text
    .split(/[,;]/)
    .map((it) => wordsOf(it).join(' '))
    .join();
  const hasComma = listed.slice(1).some((it, at) => tight.includes(`${listed[at]},${it}`));
  if (named.size < (hasComma ? 1 : 2)) return words.map(term);
  const meaning = `${named.size} of ${listed.length} listed`;
  const list: Term = { typed: listed.join(), meaning, holds: (it) => named.has(it) };
  return [list, ...words.filter((it) => !listed.includes(it)).map(term)];
}

/** The word that finds the machines with this label. `?` stands for a sign that would mean something else. */
export function labelWord(name: string, value: string): string {
  const plain = value.replace(/["“”„‟*[]/g, '?');
  return /[\s,;]/.test(plain) ? `${name}="${plain}"` : `${name}=${plain}`;
}

export function filtered<T extends Machine>(machines: T[], text: string): T[] {
  const terms = termsOf(text, machines);
  return terms.length ? machines.filter((machine) => terms.every((it) => it.holds(machine))) : machines;
}

/** The text of these terms with this word, or without it if it is there. */
export function toggled(terms: Term[], word: string): string {
  const words = terms.map((it) => it.typed);
  const others = words.filter((it) => it !== word && !(it.startsWith('is:') && word.startsWith('is:')));
  return (words.includes(word) ? others : [...others, word]).join(' ');
}
