// An action on several machines leaves out those in maintenance or retired. For bulk requests, the nodes see to that.

import { live } from '../site/live.svelte';
import { nothing, type Effect, type Plan } from './plan.svelte';

/** Why each machine that is out of service is left out. A retired machine serves its holder until it is released. */
function reasons(): Map<string, string> {
  const found = new Map<string, string>();
  for (const { name, maintenance, retired, claim } of live.machines ?? []) {
    if (maintenance) found.set(name, 'it is in maintenance');
    else if (retired && claim?.phase !== 'held') found.set(name, 'it is retired');
  }
  return found;
}

/** Those of these machines that an action leaves out. `chosen` also counts the ticked ones that it does not fit. */
export function sparedOf(names: string[], chosen = names.length): string[] {
  const why = reasons();
  return chosen > 1 ? names.filter((name) => why.has(name)) : [];
}

/** The plan for the other machines. Its review names those that are left out. */
export function sparing(names: string[], planFor: (names: string[]) => Plan, chosen = names.length): Plan {
  const spared = new Set(sparedOf(names, chosen));
  const why = reasons();
  const skipped = [...spared].map((machine): Effect => ({
    machine,
    effect: 'skipped',
    detail: why.get(machine) ?? '',
  }));
  const others = names.filter((name) => !spared.has(name));
  // To some requests, no machines would mean all.
  const plan = others.length ? planFor(others) : { ...planFor(names), command: '', run: async () => nothing() };
  return {
    ...plan,
    async run(how) {
      const outcome = await plan.run(how);
      return { ...outcome, effects: [...(outcome.effects ?? []), ...skipped] };
    },
  };
}
