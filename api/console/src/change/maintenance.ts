// An action on several machines leaves out those in maintenance or retired. Bulk requests do that by themselves. For
// other requests, a node is asked which machines these are.

import { read } from '../api/request';
import { session } from '../site/session.svelte';
import { SELECTION, nothing, type Effect, type Plan } from './plan.svelte';

async function readSkipped(names: string[]): Promise<Effect[]> {
  if (!session.may('read', 'machines')) return [];
  const { items } = await read('/skipped-machines', { where: SELECTION });
  const chosen = new Set(names);
  return items.filter(({ machine }) => chosen.has(machine));
}

/**
 * The plan for the other machines. Its review names those that are left out. `chosen` also counts the ticked ones that
 * the action does not fit.
 */
export function sparing(
  names: string[],
  planFor: (others: string[], spared: string[]) => Plan,
  chosen = names.length,
): Plan {
  let plan = planFor(names, []);
  if (chosen <= 1) return plan;
  return {
    ...plan,
    command: '',
    did: (done, failed) => plan.did(done, failed),
    after: () => plan.after?.(),
    async run(how) {
      // The write is that of the last dry run.
      if (!how.isDry) return plan.run(how);
      const skipped = await readSkipped(names);
      const spared = new Set(skipped.map(({ machine }) => machine));
      const others = names.filter((name) => !spared.has(name));
      // To some requests, no machines would mean all.
      if (!others.length) return { ...nothing(), effects: skipped };
      plan = planFor(others, [...spared]);
      const { effects = [], command = plan.command, ...outcome } = await plan.run(how);
      const ofOthers = effects.filter(({ machine }) => !spared.has(machine));
      return { ...outcome, command, effects: [...ofOthers, ...skipped] };
    },
  };
}
