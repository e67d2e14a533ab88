// Lets the page go on at a node of 0.5.0, which does not know IPv6 subnets.

import { problemOf, readAll } from './request';
import type { Schema } from './types';

/** Asks for events of these kinds. If the node refuses the list, asks again without the kind that it may not know. */
export async function withKnownKinds<T>(kinds: string, ask: (kinds: string) => Promise<T>): Promise<T> {
  const older = kinds.split(',').filter((kind) => kind !== 'subnet6');
  try {
    return await ask(kinds);
  } catch (error) {
    if (problemOf(error).status !== 400 || older.join() === kinds) throw error;
    return ask(older.join());
  }
}

/** Whether a list has failed only because the node does not know its kind. */
export const isUnknownKind = (plural: string, error: unknown) =>
  plural === 'subnets6' && problemOf(error).status === 404;

/** The IPv6 subnets, as far as the node and the role have any. */
export async function readSubnets6(): Promise<Schema['Subnet6'][]> {
  try {
    return (await readAll<Schema['Subnet6']>('/subnets6')).items;
  } catch (error) {
    if (isUnknownKind('subnets6', error) || problemOf(error).status === 403) return [];
    throw error;
  }
}
