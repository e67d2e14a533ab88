// Machines act under their UUIDs. People want to read their names.

import { live } from './live.svelte';

/** `machine NAME` for `machine:UUID`. Any other actor, and a deleted machine, stays as it is. */
export function actorName(actor: string) {
  const machine = actor.startsWith('machine:') && live.machines?.find((it) => `machine:${it.uuid}` === actor);
  return machine ? `machine ${machine.name}` : actor;
}
