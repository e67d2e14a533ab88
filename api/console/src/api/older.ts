// Lets the page go on at an older node: 0.6.0 does not know lifecycles and power drivers, nor 0.5.0 IPv6 subnets.

import { problemOf, read, readAll } from './request';
import type { Schema } from './types';

/** The kinds of events that a node may not know, the newest first. */
const NEW_KINDS = ['driver', 'lifecycle', 'subnet6'];

/** Asks for events of these kinds. As long as the node refuses the list, asks again without the newest kind. */
export async function withKnownKinds<T>(kinds: string, ask: (kinds: string) => Promise<T>): Promise<T> {
  const asked = kinds.split(',');
  const newest = NEW_KINDS.find((kind) => asked.includes(kind));
  try {
    return await ask(kinds);
  } catch (error) {
    if (problemOf(error).status !== 400 || !newest) throw error;
    return withKnownKinds(asked.filter((kind) => kind !== newest).join(), ask);
  }
}

/** Searches with the first of these lists of fields that the node knows and the role may read, or else for whole machines. */
export async function searchMachines<T>(where: string | undefined, choices: string[][]) {
  for (const fields of choices) {
    try {
      return await readAll<T>('/search/machines', { where, fields: fields.join() });
    } catch (error) {
      if (![400, 403].includes(problemOf(error).status ?? 0)) throw error;
    }
  }
  return readAll<T>('/search/machines', { where });
}

/** Whether a list has failed only because the node does not know its kind. */
export const isUnknownKind = (plural: string, error: unknown) =>
  ['subnets6', 'drivers'].includes(plural) && problemOf(error).status === 404;

/** The IPv6 subnets, as far as the node and the role have any. */
export async function readSubnets6(): Promise<Schema['Subnet6'][]> {
  try {
    return (await readAll<Schema['Subnet6']>('/subnets6')).items;
  } catch (error) {
    if (isUnknownKind('subnets6', error) || problemOf(error).status === 403) return [];
    throw error;
  }
}

/** The unknown machines that have asked to boot. A node of 0.6.0 keeps no such list. */
export async function readUnknownMachines(): Promise<Schema['UnknownMachine'][]> {
  try {
    return (await read('/unknown-machines')).items;
  } catch (error) {
    if (problemOf(error).status === 404) return [];
    throw error;
  }
}
