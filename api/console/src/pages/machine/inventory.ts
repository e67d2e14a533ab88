import { readAll } from '../../api/request';
import type { Schema } from '../../api/types';
import { named } from '../../site/words';

/** Unlike the route of the hardware, a search does not fail for a machine that has none. */
export const searchInventory = (name: string) =>
  readAll<{ hardware?: Schema['Inventory'] | null }>('/search/machines', { where: named([name]), fields: 'hardware' });
