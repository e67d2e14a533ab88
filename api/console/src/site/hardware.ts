// What a machine says of itself, in words. It leaves out whatever it does not know.

import type { Schema } from '../api/types';
import { count, number, size } from './words';

export type Hardware = Schema['Discovered']['hardware'];

/** The parts that are there. */
export const joined = (parts: unknown[], between = ', ') => parts.filter(Boolean).join(between);

export const modelOf = ({ vendor, model }: Hardware) => joined([vendor, model], ' ');

export const diskSize = (megabytes: number) => size(megabytes * 1e6);

export const portsOf = ({ cards }: Hardware) => joined(cards.map((it) => joined([it.switch, it.port], ' ')));

const memoryOf = ({ memory_gb }: Hardware) => memory_gb && `${number(memory_gb)} GiB`;

export function summaryOf(hardware: Hardware): string {
  const { cores, disks } = hardware;
  return joined([cores && count(cores, 'core'), memoryOf(hardware), count(disks.length, 'disk')]);
}

/** All that is not a list, by its title. */
export function factsOf(it: Hardware): [string, string][] {
  const processor = joined([it.sockets > 1 && it.sockets, it.processor], ' × ');
  const threads = it.threads && count(it.threads, 'thread');
  const facts = {
    Model: modelOf(it),
    Serial: it.serial,
    'Board serial': it.board_serial,
    UUID: it.uuid,
    Processors: joined([processor, it.arch, it.cores && count(it.cores, 'core'), threads]),
    Memory: memoryOf(it),
    Firmware: joined([it.firmware?.toUpperCase(), it.firmware_version, it.secure_boot && 'Secure Boot']),
    TPM: it.tpm,
    BMC: joined([it.bmc_address, it.bmc_mac]),
  };
  return Object.entries(facts).flatMap(([title, text]) => (text ? [[title, text]] : []));
}

/** What is known of the data on a disk, by its position. Without a node's note, only the inventory tells. */
export const dataOn = ({ disks, disk_notes }: Pick<Hardware, 'disks'> & { disk_notes?: string[] }, at: number) =>
  disk_notes?.[at] ?? (disks[at]?.blank ? 'no data found' : 'may have data');
