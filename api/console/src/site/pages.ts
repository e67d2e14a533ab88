// The pages of the menu. A new page is a line here and a line in `pages/Pages.svelte`.

import kinds from 'virtual:kinds';
import { ALL, type Thing } from './permissions';
import { capital } from './words';

export interface Page {
  /** The entry of the menu under which it stands. */
  section: string;
  name: string;
  path: string[];
  /** What leads to it after the key `g`. */
  key?: string;
  /** The kind without which it shows nothing. */
  reads?: string;
  /** `ALL` if it is not enough to read some of that kind. */
  of?: Thing;
}

const listOf = (section: string, name: string, plural: string): Page => ({
  section,
  name,
  path: ['objects', plural],
  reads: plural,
});

/** What people need most often comes first. */
export const PAGES: Page[] = [
  { section: 'Site', name: 'Site', path: [], key: 's' },
  { section: 'Machines', name: 'Machines', path: ['machines'], key: 'm', reads: 'machines' },
  { section: 'Machines', name: 'Machine pools', path: ['pools'], key: 'p', reads: 'pools' },
  { section: 'Discovered', name: 'Discovered machines', path: ['discovered'], key: 'd', reads: 'machines', of: ALL },
  listOf('Discovered', 'Rules', 'rules'),
  listOf('Discovered', 'Expected machines', 'expected'),
  { section: 'Jobs', name: 'All jobs', path: ['jobs'], key: 'j', reads: 'machines' },
  listOf('Jobs', 'Tasks', 'tasks'),
  listOf('Jobs', 'Workflows', 'workflows'),
  { section: 'Network', name: 'Addresses', path: ['addresses'], key: 'a', reads: 'subnets' },
  { section: 'Network', name: 'Leases', path: ['leases'], key: 'e', reads: 'leases' },
  { section: 'Network', name: 'DNS names', path: ['names'], key: 'n', reads: 'zones' },
  listOf('Network', 'Subnets', 'subnets'),
  listOf('Network', 'IPv6 subnets', 'subnets6'),
  listOf('Network', 'Reservations', 'reservations'),
  listOf('Network', 'Zones', 'zones'),
  { section: 'Boots', name: 'Boots', path: ['boots'], key: 'b', reads: 'machines' },
  { section: 'Content', name: 'Content', path: ['content'], key: 'c', reads: 'content' },
  { section: 'Admin', name: 'Access', path: ['access'], key: 'u' },
  { section: 'Admin', name: 'Audit log', path: ['audit'], key: 'l', reads: 'audit' },
  listOf('Admin', 'Settings', 'settings'),
  { section: 'Admin', name: 'Upgrade', path: ['upgrade'], key: 'g', reads: 'cluster' },
  { section: 'Admin', name: 'All objects', path: ['objects'], key: 'o' },
];

/** The page of the menu that has this path, or that it is below. */
export const pageAt = (parts: string[]) =>
  PAGES.find(({ path }) => path[0] === parts[0] && path.every((part, at) => part === parts[at]));

/** The kinds that the page Content leads to. */
const CONTENT = ['templates', 'params', 'profiles', 'bootenvs', 'media', 'artifacts', 'content'];

/** The entry of the menu to which a path belongs. */
export function sectionAt(parts: string[]): string | undefined {
  const [first = '', second = ''] = parts;
  if (first === 'setup') return 'Site';
  if (first === 'objects' && CONTENT.includes(second)) return 'Content';
  if (['install', 'import'].includes(first) || (first === 'objects' && ['machines', 'pools'].includes(second)))
    return 'Machines';
  return pageAt(parts)?.section;
}

const TITLES: Record<string, string> = {
  expected: 'Expected machines',
  media: 'Install media',
  content: 'Content packs',
  pools: 'Machine pools',
  providers: 'SSO providers',
  subnets6: 'IPv6 subnets',
  drivers: 'Power drivers',
};

/** Several objects of a kind, as a title. */
export const titleOf = (plural: string) => TITLES[plural] ?? capital(plural);

/** The page of an object. */
export const pageOf = (plural: string, key: string) =>
  plural === 'machines' ? ['machines', key] : ['objects', plural, key];

/** The page of what an entry or a finding names, if that is an object or a job. */
export function pageOfNamed(kind?: string | null, key?: string | null) {
  if (kind === 'job' && key) return ['jobs', key];
  const plural = kinds.find((it) => it.one === kind)?.plural;
  return plural && key ? pageOf(plural, key) : undefined;
}
