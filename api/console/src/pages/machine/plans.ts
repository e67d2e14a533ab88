// The plans for what one machine boots, for its BMC, and for its name.

import { path } from '../../api/request';
import type { Schema } from '../../api/types';
import { UNSAVED } from '../../change/machines';
import { inTurn, single, type Plan } from '../../change/plan.svelte';
import { SECRET } from '../../edit/secrets';
import { command, withInput } from '../../site/words';

const patch = (name: string, body: object) => single(name, { method: 'PATCH', path: path`/machines/${name}`, body });

/** With `restarts`, its BMC switches it off and on again. */
export function boot(name: string, bootenv: string, restarts: boolean): Plan {
  const choose = patch(name, { bootenv });
  const plan: Plan = {
    title:
      bootenv === 'hold' ? `Make ${name} wait` : `Boot ${bootenv === 'local' ? 'its own disk' : bootenv} on ${name}`,
    did: () => `Changed what ${name} boots next`,
    verb: 'Save',
    command: command('machines', 'boot', name, '--bootenv', bootenv),
    run: async (how) => ({ ...(await choose(how)), notes: ['This applies from its next boot.'] }),
  };
  if (!restarts) return plan;
  const cycle = single(name, { method: 'POST', path: path`/machines/${name}/power`, body: { action: 'cycle' } });
  return {
    ...plan,
    did: () => `Changed what ${name} boots next, and requested a power cycle`,
    verb: 'Save and restart',
    command: `${plan.command} &&\n${command('machines', 'power', 'cycle', name)}`,
    // The first write has checked the machine, and has changed it.
    run: inTurn(name, choose, `What ${name} boots next is saved`, (how) => cycle({ ...how, since: undefined })),
    danger: UNSAVED,
  };
}

/** `take` gets what came of the first try of the BMC. */
export function setController(name: string, bmc: Schema['NewBmc'], take: (tried: Schema['TriedBmc']) => void): Plan {
  const request = { method: 'PUT', path: path`/machines/${name}/bmc`, body: bmc };
  const put = single(name, request, (answer) => take(answer as Schema['TriedBmc']));
  const words = [`--address=${bmc.address}`, `--user=${bmc.user}`, '--password-file', '-'];
  if (bmc.protocol) words.push('--protocol', bmc.protocol);
  if (bmc.certificate) words.push('--certificate', bmc.certificate);
  return {
    title: `${bmc.certificate ? 'Accept the certificate of' : 'Set'} the BMC of ${name}`,
    did: () => `Saved the BMC of ${name}`,
    verb: bmc.certificate ? 'Accept' : 'Save and try',
    command: withInput(command('machines', 'bmc', 'set', name, ...words), SECRET),
    // The BMC is tried even if nothing changes.
    run: async (how) => ({ ...(await put(how)), done: [name], unchanged: [] }),
  };
}

export const forgetController = (name: string): Plan => ({
  title: `Remove the BMC of ${name}`,
  did: () => `Removed the BMC of ${name}`,
  verb: 'Remove',
  command: command('machines', 'bmc', 'unset', name),
  run: patch(name, { bmc: null }),
  danger: 'Its password is deleted too.',
});

export const rename = (name: string, newName: string): Plan => ({
  title: `Rename ${name} to ${newName}`,
  did: () => `Renamed ${name} to ${newName}`,
  verb: 'Rename',
  command: command('machines', 'rename', name, newName),
  run: single(name, { method: 'POST', path: path`/machines/${name}/rename`, body: { name: newName } }),
});
