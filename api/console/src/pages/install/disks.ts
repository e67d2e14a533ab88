// Which disks an install erases. The param `install-disk` says that for all built-in systems.

import { read, readAll } from '../../api/request';
import { session } from '../../site/session.svelte';
import { groupBy, named } from '../../site/words';

const PARAM = 'install-disk';
const HIDDEN = 'the disk that `install-disk` names in a profile, which you may not read';

export function inWords(disk: unknown): string {
  if (Array.isArray(disk)) return disk.map(inWords).join(' and ');
  if (typeof disk === 'string') return `the disk \`${disk}\``;
  const [[by, value] = []] = Object.entries(disk ?? {});
  if (!by) return 'the only disk; with several disks, the install stops before it erases one';
  return by === 'size' && ['largest', 'smallest'].includes(String(value))
    ? `the ${value} disk`
    : `the disk with the ${by} \`${value}\``;
}

/** Whether the value of a built-in param names a disk or an address that only one machine can have. */
export const namesOneThing = (param: string, value: unknown) =>
  (param === PARAM && /"(serial|wwn)":|by-id/.test(JSON.stringify(value))) ||
  (param === 'network' && /"addresses":\["[^"]*\/|"macaddress":/.test(JSON.stringify(value)));

interface Found {
  name: string;
  profiles: string[];
  'params.install-disk': unknown;
}

/** Each description of disks with its machines. Machines that have the same profiles take one request together. */
export async function erasedDisks(names: string[]): Promise<[string, string[]][]> {
  if (!names.length) return [];
  const where = names.length <= 200 ? named(names) : undefined;
  const { items } = await readAll<Found>('/search/machines', { where, fields: `name,profiles,params.${PARAM}` });
  const chosen = new Set(names);
  const inherited = new Map<string, unknown>();
  const disks = [];
  for (const { name, profiles, 'params.install-disk': own } of items.filter((it) => chosen.has(it.name))) {
    if (own == null && !inherited.has(profiles.join())) {
      const params = await read('/machines/{key}/params', { $: name });
      inherited.set(profiles.join(), params.items.find((it) => it.name === PARAM)?.value);
    }
    // A node leaves out the values that the user may not read.
    const seesAll =
      session.may('read', 'params', { name: PARAM }) &&
      [...profiles, 'global'].every((it) => session.may('read', 'profiles', { name: it }));
    disks.push({ name, words: own != null || seesAll ? inWords(own ?? inherited.get(profiles.join())) : HIDDEN });
  }
  return groupBy(disks, (it) => it.words).map(([words, same]) => [words, same.map((it) => it.name)]);
}
