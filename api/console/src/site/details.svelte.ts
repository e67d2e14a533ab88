// Adds to the live machines what only searches and tables need. It is read while such a page is open.

import { readSubnets6 } from '../api/permitted';
import { problemOf, readAll } from '../api/request';
import type { Fields, Schema } from '../api/types';
import { has, numberOf, rangeOf } from '../pages/addresses/map';
import { HARDWARE, type Detailed } from './filter';
import { HEALTH_FRESHNESS, type Health } from './health';
import { network6Of } from './ipv6';
import { live } from './live.svelte';
import { addressesOf, type Machine } from './machine';
import { query, type Answer } from './query.svelte';
import { session } from './session.svelte';

/** Each read goes through all machines, or through all leases. */
const MACHINES_REST_MS = 2000;
const LEASES_REST_MS = 30_000;

/** A role that may not read one of the fields gets no details. */
async function itemsOf<T>(plural: string, fields: string[], where?: string): Promise<T[]> {
  try {
    return (await readAll<T>(`/search/${plural}`, { fields: fields.join(), where })).items;
  } catch (error) {
    if (problemOf(error).status !== 403) throw error;
    return [];
  }
}

async function readDetails() {
  const items = await itemsOf<Fields>('machines', ['uuid', 'description', ...HARDWARE.map((it) => `hardware.${it}`)]);
  const hardwareOf = (item: Fields) =>
    Object.fromEntries(HARDWARE.map((it) => [it, item[`hardware.${it}`] ?? undefined]));
  const detailsOf = (item: Fields) =>
    ({ description: item.description, hardware: hardwareOf(item) }) as Partial<Detailed>;
  return new Map(items.map((it) => [it.uuid, detailsOf(it)]));
}

async function readHealth() {
  const items = await itemsOf<{ uuid: string; health: Health }>('machines', ['uuid', 'health'], 'health.status');
  return new Map(items.map(({ uuid, health }) => [uuid, health]));
}

async function readHostNames() {
  const where = 'state=bound and hostname and machine';
  const items = await itemsOf<Schema['Lease']>('leases', ['machine', 'hostname'], where);
  return new Map(items.map((it) => [it.machine, it.hostname]));
}

async function readNetworks() {
  const [subnets, subnets6] = await Promise.all([
    itemsOf<Schema['Subnet']>('subnets', ['name', 'cidr']),
    readSubnets6(),
  ]);
  return {
    ipv4: subnets.map(({ name, cidr }) => ({ name, range: rangeOf(cidr) })),
    ipv6: subnets6.map(({ name, cidr }) => ({ name, contains: network6Of(cidr) })),
  };
}

const isAwaited = (answer: Answer<unknown>) => answer.value === undefined && !answer.problem;

/**
 * `wantsHostNames` says when to read these too. That takes a while if there are very many leases.
 * `wantsHardware` says when to read the hardware, the health and the descriptions of all machines.
 */
export function detailed(wantsHostNames: () => boolean = () => false, wantsHardware: () => boolean = () => true) {
  const readsMachines = $derived(session.may('read', 'machines'));
  const readsSubnets = $derived(session.may('read', 'subnets'));
  const readsLeases = $derived(wantsHostNames() && readsMachines && session.may('read', 'leases'));
  const readsDetails = $derived(wantsHardware() && readsMachines);
  const details = query(() => readsDetails && readDetails, {
    on: ['machine', 'hardware'],
    restMs: MACHINES_REST_MS,
    isCostly: true,
  });
  const readsHealth = $derived(readsDetails && Boolean(live.machines?.some((machine) => machine.bmc)));
  const health = query(() => readsHealth && readHealth, HEALTH_FRESHNESS);
  const networks = query(() => readsSubnets && readNetworks, { on: ['subnet', 'subnet6'], restMs: MACHINES_REST_MS });
  const hostNames = query(() => readsLeases && readHostNames, {
    on: ['lease'],
    restMs: LEASES_REST_MS,
    isCostly: true,
  });

  const subnetOf = (address: string) => {
    if (address.includes(':')) return networks.value?.ipv6.find(({ contains }) => contains?.(address))?.name;
    const number = numberOf(address);
    return networks.value?.ipv4.find((it) => has(it.range, number))?.name;
  };
  // A machine that has not changed stays the same object, for which the filter remembers its text.
  const withDetails = $derived.by(() => {
    const [byUuid, byName, healthByUuid] = [details.value, hostNames.value, health.value];
    void networks.value;
    const known = new WeakMap<Machine, Detailed>();
    return (machine: Machine): Detailed => {
      const whole = known.get(machine) ?? {
        ...machine,
        ...byUuid?.get(machine.uuid),
        health: healthByUuid?.get(machine.uuid),
        hostname: byName?.get(machine.name),
        subnet: subnetOf(addressesOf(machine)[0] ?? ''),
      };
      known.set(machine, whole);
      return whole;
    };
  });
  const machines = $derived(live.machines?.map(withDetails));

  return {
    get machines() {
      return machines;
    },
    /** Whether a search may still find more. */
    get isReading() {
      return (
        (readsDetails && isAwaited(details)) ||
        (readsHealth && isAwaited(health)) ||
        (readsSubnets && isAwaited(networks)) ||
        (readsLeases && isAwaited(hostNames))
      );
    },
    subnetOf,
  };
}
