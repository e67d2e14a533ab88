// An action on several machines leaves out those in maintenance. For bulk requests, the nodes see to that.

import { live } from '../site/live.svelte';
import { nothing, type Effect, type Plan } from './plan.svelte';

/** Those of these machines that an action leaves out. `chosen` also counts the ticked ones that it does not fit. */
export function sparedOf(names: string[], chosen = names.length): string[] {
  const inMaintenance = new Set(live.machines?.flatMap(({ name, maintenance }) => (maintenance ? [name] : [])));
  return chosen > 1 ? names.filter((name) => inMaintenance.has(name)) : [];
}

/** The plan for the other machines. Its review names those that are left out. */
export function sparing(names: string[], planFor: (names: string[]) => Plan, chosen = names.length): Plan {
  const spared = new Set(sparedOf(names, chosen));
  const skipped = [...spared].map((machine): Effect => ({
    machine,
    effect: 'skipped',
    detail: 'it is in maintenance',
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
