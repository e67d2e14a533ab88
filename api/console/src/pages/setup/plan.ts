import { parseAllDocuments } from 'yaml';
import { single, type Plan } from '../../change/plan.svelte';
import { command } from '../../site/words';

export const FILE_NAME = 'site.yaml';

export function applySiteFile(text: string): Plan {
  const body = parseAllDocuments(text)
    .map((document): unknown => document.toJS())
    .filter(Boolean);
  const apply = single(FILE_NAME, { method: 'POST', path: '/apply', body });
  return {
    title: 'Apply the site file',
    did: () => 'Applied the site file',
    verb: 'Apply',
    command: command('apply', '-f', FILE_NAME),
    run: async (how) => {
      const outcome = await apply(how);
      // Unlike other writes, an apply also lists the objects that stay as they are.
      return { ...outcome, changes: outcome.changes.filter(({ result }) => ['created', 'changed'].includes(result)) };
    },
  };
}
