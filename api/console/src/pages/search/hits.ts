// What the search shows of the things that it has found.

import kinds from 'virtual:kinds';
import schemas from 'virtual:schemas';
import { call } from '../../api/request';
import type { Fields, Schema } from '../../api/types';
import { LEASE_FIELDS, searchedFields, wordsToAsk } from '../../site/conditions';
import { filtered, serialOf, type Detailed } from '../../site/filter';
import { joined } from '../../site/hardware';
import { pageOf, titleOf, type Page } from '../../site/pages';
import { to } from '../../site/route.svelte';
import { search } from '../../site/search';
import { session } from '../../site/session.svelte';
import { line } from '../../site/words';

/** So many things of one kind are shown. */
const HITS_MAX = 5;

export interface Hit {
  name: string;
  /** Each stands apart, so that no text can change the look of the next. */
  details: unknown[];
  link: string;
  /** The machine that has this lease. */
  machine?: string | null;
}

export interface Group {
  title: string;
  hits: Hit[];
  /** The list of all, if there are more. */
  more?: string;
  /** Whether there are more, which no list shows together. */
  isCut?: boolean;
}

/** Something that a node searches. */
export interface Source {
  title: string;
  find: (text: string, signal: AbortSignal) => Promise<Omit<Group, 'title'>>;
}

/** The page has the machines already. */
export function sources(): Source[] {
  const lists = ['leases', ...kinds.map((kind) => kind.plural)]
    .filter((plural) => plural !== 'machines' && session.may('read', plural))
    .map((plural): Source => ({ title: titleOf(plural), find: (text, signal) => findIn(plural, text, signal) }));
  return session.may('read', 'zones') ? [...lists, { title: 'DNS records', find: findRecords }] : lists;
}

async function findRecords(text: string, signal: AbortSignal) {
  const query = { words: wordsToAsk(text).join(' '), limit: HITS_MAX };
  const { items, has_more } = await call<Schema['FoundRecords']>({ path: '/search/zones/records', query, signal });
  const hits = items.map(({ zone, name, type, value }) => ({
    name,
    details: [type, value],
    link: to(pageOf('zones', zone)),
  }));
  return { hits, isCut: has_more };
}

async function findIn(plural: string, text: string, signal: AbortSignal) {
  const kind = kinds.find((it) => it.plural === plural);
  const fields = kind ? searchedFields(kind.key, schemas[plural]) : LEASE_FIELDS;
  const { items, isWhole } = await search<Fields>({ plural, fields, text }, HITS_MAX, signal);
  const hitOf = (item: Fields): Hit => {
    const [key, ...details] = fields.map((it) => item[it]);
    const name = line(key);
    if (kind) return { name, details, link: to(pageOf(plural, name)) };
    const { state, machine } = item as Schema['Lease'];
    const link = session.may('read', 'subnets') ? to(['addresses'], { address: name }) : to(['leases'], { q: name });
    return { name, details: [...details, state], link, machine: state === 'bound' ? machine : undefined };
  };
  const more = isWhole ? undefined : to(kind ? ['objects', plural] : ['leases'], { q: text });
  return { hits: items.map(hitOf), more };
}

const isNamed = (text: string) => (it: { name: string }) => it.name.toLowerCase() === text.toLowerCase();

function groupOfMachines(title: string, found: Detailed[], linkOf: (name: string) => string, all: string): Group {
  const hitOf = (machine: Detailed): Hit => {
    const { name, address, addresses6, macs, hardware, bmc, install, description } = machine;
    const model = joined([hardware?.vendor, hardware?.model], ' ');
    return {
      name,
      details: [
        address || addresses6?.[0],
        macs?.[0],
        model,
        serialOf(machine),
        bmc && `BMC ${bmc.address}`,
        install?.bootenv,
        description,
      ],
      link: linkOf(name),
    };
  };
  return { title, hits: found.slice(0, HITS_MAX).map(hitOf), more: found.length > HITS_MAX ? all : undefined };
}

/** `leased` are the names of machines whose leases were found, for example by their host names. */
export function machinesOf(machines: Detailed[], text: string, leased: unknown[]): Group {
  const found = filtered(machines, text);
  const ranked = new Set([
    ...found.filter(isNamed(text)),
    ...found,
    ...machines.filter((it) => leased.includes(it.name)),
  ]);
  return groupOfMachines('Machines', [...ranked], (name) => to(['machines', name]), to(['machines'], { q: text }));
}

export function discoveredOf(waiting: Schema['Discovered'][], text: string): Group {
  const machines = waiting.map(({ name, mac, address, address6, hardware }): Detailed => {
    const macs = [mac, ...hardware.cards.map((it) => it.mac)];
    return {
      name,
      uuid: (hardware.uuid ?? '').padEnd(36),
      macs,
      address,
      addresses6: address6 ? [address6] : [],
      hardware,
      bootenv: '',
      labels: {},
      available: true,
    };
  });
  const link = to(['discovered']);
  return groupOfMachines('Discovered machines', filtered(machines, text), () => link, link);
}

export function pagesOf(pages: Page[], text: string): Group {
  const found = pages.filter((it) => ` ${it.name}`.toLowerCase().includes(` ${text.toLowerCase()}`));
  return { title: 'Pages', hits: found.map((it) => ({ name: it.name, details: [], link: to(it.path) })) };
}

/** The groups that have hits. One with the very name comes first, unless a machine has that name or address too. */
export function inOrder(groups: Group[], text: string): Group[] {
  const isExact = ({ hits }: Group) => hits.some((it) => isNamed(text)(it) || it.details[0] === text);
  const filled = groups.filter((it) => it.hits.length);
  return [...filled.filter(isExact), ...filled.filter((it) => !isExact(it))];
}
