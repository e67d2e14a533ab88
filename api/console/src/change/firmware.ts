// The plans for BIOS settings, RAID volumes, BMC passwords and firmware.

import { path } from '../api/request';
import type { Schema } from '../api/types';
import { command } from '../site/words';
import { bulk, erasing, single, type Plan } from './plan.svelte';

export const applyBios = (name: string): Plan => ({
  title: `Apply the BIOS settings of ${name}`,
  did: () => `Requested the change of the BIOS settings of ${name}`,
  verb: 'Apply',
  command: command('machines', 'bios', 'apply', name),
  run: bulk('bios', [name], {}),
  danger: 'The machine is shut down and powered on.',
});

export function applyRaid(name: string, erase: boolean): Plan {
  const words = ['machines', 'raid', 'apply', name, ...(erase ? ['--erase'] : [])];
  return {
    title: `Apply the RAID volumes of ${name}`,
    did: () => `Requested the change of the RAID volumes of ${name}`,
    verb: erase ? 'Erase and apply' : 'Apply',
    command: command(...words),
    run: erasing(bulk('raid', [name], { erase })),
    danger: erase
      ? 'The data of the deleted volumes, and of the drives that new ones take, is lost. The machine may restart.'
      : 'The machine is powered on, and may restart.',
  };
}

export const rotatePassword = (name: string): Plan => ({
  title: `Change the BMC password of ${name}`,
  did: () => `Requested a new BMC password for ${name}`,
  verb: 'Change',
  command: command('machines', 'bmc', 'rotate-password', name),
  run: bulk('rotate-password', [name], {}),
  danger: 'Other tools that use this account of the BMC can no longer log in.',
});

export const updateFirmware = (name: string, update: Schema['FirmwareUpdate']): Plan => ({
  title: `Update ${update.component} of ${name} to ${update.version}`,
  did: () => `Requested the update of ${update.component} of ${name}`,
  verb: 'Update',
  command: command(
    'machines',
    'firmware',
    'update',
    name,
    `--artifact=${update.artifact}`,
    `--component=${update.component}`,
    `--to=${update.version}`,
  ),
  run: bulk('firmware', [name], { update }),
  danger: 'The machine may restart. An update that was sent cannot be cancelled.',
});

export const confirmFlashEnded = (name: string): Plan => ({
  title: `Confirm that the update of ${name} has ended`,
  did: () => `Confirmed that the update of ${name} has ended`,
  verb: 'Confirm',
  command: command('machines', 'power', 'cancel', name, '--flash-ended'),
  run: single(name, { method: 'DELETE', path: path`/machines/${name}/firmware/update` }),
  danger: 'Look at the BMC first. A power cut during a flash can leave the machine unable to start.',
});
