// The pages of the menu. A new page is a line here and a line in `pages/Pages.svelte`.

import kinds from 'virtual:kinds';

export const PAGES = [
  { name: 'Site', path: [], key: 's' },
  { name: 'Machines', path: ['machines'], key: 'm', reads: 'machines' },
  { name: 'Discovered', path: ['discovered'], key: 'd', reads: 'machines' },
  { name: 'Boots', path: ['boots'], key: 'b', reads: 'machines' },
  { name: 'Jobs', path: ['jobs'], key: 'j', reads: 'machines' },
  { name: 'Addresses', path: ['addresses'], key: 'a', reads: 'subnets' },
  { name: 'Content', path: ['content'], key: 'c', reads: 'content' },
  { name: 'Objects', path: ['objects'], key: 'o' },
  { name: 'Audit', path: ['audit'], key: 'l', reads: 'audit' },
  { name: 'Access', path: ['access'], key: 'u' },
  { name: 'Upgrade', path: ['upgrade'], key: 'g', reads: 'cluster' },
] satisfies { name: string; path: string[]; key: string; reads?: string }[];

/** The page of an object. */
export const pageOf = (plural: string, key: string) =>
  plural === 'machines' ? ['machines', key] : ['objects', plural, key];

/** The page of what an entry or a finding names, if that is an object or a job. */
export function pageOfNamed(kind?: string | null, key?: string | null) {
  if (kind === 'job' && key) return ['jobs', key];
  const plural = kinds.find((it) => it.one === kind)?.plural;
  return plural && key ? pageOf(plural, key) : undefined;
}
