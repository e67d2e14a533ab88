import { read, readAll } from '../../api/request';
import type { Schema } from '../../api/types';
import { named } from '../../site/words';

/** Unlike the route of the hardware, a search does not fail for a machine that has none. */
export const searchInventory = (name: string) =>
  readAll<{ hardware?: Schema['Inventory'] | null }>('/search/machines', { where: named([name]), fields: 'hardware' });

/** The same, with the notes on its disks, which only the route has. */
export async function readInventory(name: string) {
  const found = await searchInventory(name);
  return found.items[0]?.hardware
    ? { items: [{ hardware: await read('/machines/{key}/hardware', { $: name }) }] }
    : found;
}
