// Which disks an install erases. The params `install-storage` and `install-disk` say that for all built-in systems.

import { read } from '../../api/request';
import { readChosen } from '../../site/chosen';
import { session } from '../../site/session.svelte';
import { groupBy } from '../../site/words';

const PARAM = 'install-disk';
const LAYOUT = 'install-storage';
const HIDDEN = 'the disks that its params select; you may not read all of these params';
const UNLESS_LAYOUT = ', unless a profile that you may not read has a storage layout';

export function inWords(disk: unknown): string {
  if (Array.isArray(disk)) return disk.map(inWords).join(' and ');
  if (disk === 'remaining') return 'the remaining disks';
  if (typeof disk === 'string') return `the disk \`${disk}\``;
  const [[by, value] = []] = Object.entries(disk ?? {});
  if (!by) return 'the only disk; with several disks, the install stops before it erases one';
  return by === 'size' && ['largest', 'smallest'].includes(String(value))
    ? `the ${value} disk`
    : `the disk with the ${by} \`${value}\``;
}

/** The disks of each group that a layout does not keep. A group without its own takes those of `install-disk`. */
export function erasedBy(layout: unknown, disk: unknown): string {
  const groups = Array.isArray(layout) ? (layout as { disks?: unknown; count?: number; keep?: boolean }[]) : [];
  if (!groups.some((group) => group?.disks !== undefined || group?.count !== undefined)) return inWords(disk);
  const erased = groups.filter((group) => !group?.keep);
  const words = erased.map(
    (group) => inWords(group?.disks ?? disk) + (group?.count ? ` (${group.count} of them)` : ''),
  );
  return words.join(' and ');
}

/** Whether the value of a built-in param names a disk or an address that only one machine can have. */
export const namesOneThing = (param: string, value: unknown) =>
  ([PARAM, LAYOUT].includes(param) && /"(serial|wwn)":|by-id/.test(JSON.stringify(value))) ||
  (param === 'network' && /"addresses":\["[^"]*\/|"macaddress":/.test(JSON.stringify(value)));

interface Found {
  name: string;
  profiles: string[];
  'params.install-disk': unknown;
  'params.install-storage': unknown;
}

/** Each description of disks with its machines. Machines that have the same profiles take one request together. */
export async function erasedDisks(names: string[]): Promise<[string, string[]][]> {
  const machines = await readChosen<Found>(names, ['profiles', `params.${PARAM}`, `params.${LAYOUT}`]);
  const inherited = new Map<string, Map<string, unknown>>();
  const disks = [];
  for (const found of machines) {
    const { name, profiles, 'params.install-disk': ownDisk, 'params.install-storage': ownLayout } = found;
    // A machine's own value hides the inherited one.
    const key = [ownDisk == null, ownLayout == null, ...profiles].join();
    if (!inherited.has(key)) {
      const params = await read('/machines/{key}/params', { $: name });
      inherited.set(key, new Map(params.items.map((param) => [param.name, param.value])));
    }
    const disk = ownDisk ?? inherited.get(key)?.get(PARAM);
    const layout = ownLayout ?? inherited.get(key)?.get(LAYOUT);
    // A node leaves out the values that the user may not read.
    const seesAll =
      [PARAM, LAYOUT].every((param) => session.may('read', 'params', { name: param })) &&
      [...profiles, 'global'].every((it) => session.may('read', 'profiles', { name: it }));
    const caveat = seesAll || ownLayout != null ? '' : UNLESS_LAYOUT;
    disks.push({ name, words: ownDisk != null || seesAll ? erasedBy(layout, disk) + caveat : HIDDEN });
  }
  return groupBy(disks, (it) => it.words).map(([words, same]) => [words, same.map((it) => it.name)]);
}
