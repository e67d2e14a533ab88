import { call } from '../../api/request';
import type { Schema } from '../../api/types';
import { as, warningsOf, type Plan, type Run } from '../../change/plan.svelte';
import { count } from '../../site/words';
import { commandOf, outcomeOf } from './sheet';

/** It takes long if a node has to ask BMCs for their MACs. */
export const importing = (body: Schema['Import'], how: Run) =>
  call<Schema['Imported']>(as({ method: 'POST', path: '/import/machines', body, isLong: true }, how));

/** `take` gets what was written, also if some rows were skipped. */
export const importSheet = (name: string, sheet: Schema['Import'], take: (done: Schema['Imported']) => void): Plan => ({
  title: `Import ${name}`,
  did: (done) => `Imported ${count(done.length, 'object')} from ${name}`,
  verb: 'Import',
  unit: 'object',
  command: commandOf(name, sheet),
  takesForce: true,
  run: async (how) => {
    const imported = await importing(sheet, how);
    if (!how.isDry) take(imported);
    return { ...outcomeOf(imported.items), warnings: warningsOf(imported) };
  },
});
