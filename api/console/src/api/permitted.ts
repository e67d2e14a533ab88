// Reads as much as the role allows, so that a page works for each role.

import { problemOf, readAll } from './request';
import type { Schema } from './types';

/** Searches with the first of these lists of fields that the role may read, or else for whole machines. */
export async function searchMachines<T>(where: string | undefined, choices: string[][]) {
  for (const fields of choices) {
    try {
      return await readAll<T>('/search/machines', { where, fields: fields.join() });
    } catch (error) {
      if (problemOf(error).status !== 403) throw error;
    }
  }
  return readAll<T>('/search/machines', { where });
}

/** The IPv6 subnets, if the role may read them. */
export async function readSubnets6(): Promise<Schema['Subnet6'][]> {
  try {
    return (await readAll<Schema['Subnet6']>('/subnets6')).items;
  } catch (error) {
    if (problemOf(error).status === 403) return [];
    throw error;
  }
}
