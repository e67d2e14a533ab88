// The plans for systems and their media.

import { path, read } from '../../api/request';
import type { Fields, Schema } from '../../api/types';
import { each, nothing, single, type Outcome, type Plan } from '../../change/plan.svelte';
import { command, line } from '../../site/words';

const addContent =
  (name: string): Plan['run'] =>
  async (how) => {
    const body = await read('/built-in/{name}', { $: name });
    if (!body.content.length) return { ...nothing(), unchanged: [name] };
    const outcome = await single(name, { method: 'POST', path: '/apply/content', body })(how);
    // The text of all its templates is nothing that people review.
    const changes = body.content.map(({ name, version }) => ({
      kind: 'content',
      key: `${name} ${version}`,
      result: 'created' as const,
      fields: [],
    }));
    return { ...outcome, changes };
  };

export const installContent = (name: string): Plan => ({
  title: `Add the content pack ${name}`,
  did: () => `Added the content pack ${name}`,
  verb: 'Add',
  command: command('content', 'install', name),
  run: addContent(name),
  takesForce: true,
});

const joined = (key: string, outcomes: Outcome[]): Outcome => ({
  ...nothing(),
  changes: outcomes.flatMap((it) => it.changes),
  warnings: outcomes.flatMap((it) => it.warnings),
  [outcomes.some((it) => it.done.length) ? 'done' : 'unchanged']: [key],
});

/** Writes a medium, and then adds the built-in content of its system if `withContent` is set. */
export function addMedium(medium: Fields, file: string, withContent: boolean, replaced?: Schema['Medium']): Plan {
  const name = line(medium.name);
  const headers: Record<string, string> = replaced
    ? { 'if-match': `"${replaced.revision}"` }
    : { 'if-none-match': '*' };
  const put = single(name, { method: 'PUT', path: path`/media/${name}`, body: medium, headers });
  const system = medium.system ? ['--as', line(medium.system)] : [];
  return {
    title: `Add the install media ${name}`,
    did: () => `${replaced ? 'Replaced' : 'Added'} the install media ${name}`,
    verb: replaced ? 'Replace' : 'Add',
    command: command('media', 'import', `./${file}`, ...system, '--name', name, ...(replaced ? ['--replace'] : [])),
    // Content first: the medium is tried with its templates.
    run: async (how) =>
      joined(name, [...(withContent ? [await addContent(line(medium.system))(how)] : []), await put(how)]),
    danger:
      replaced &&
      `This replaces the install media \`${name}\` that machines boot now. Give it another name to keep both.`,
  };
}

const filesOf = ({ iso, files }: Schema['Medium']) => [iso ?? [], Object.values(files ?? {})].flat();

/** Deletes the files of an upload that does not become a medium. Undefined if media use them all. */
export function discardFiles(paths: string[], media: Schema['Medium'][]): Plan | undefined {
  const unused = paths.filter((it) => it && !media.flatMap(filesOf).includes(it));
  if (!unused.length) return undefined;
  const run = each(unused, (key) => ({ method: 'DELETE', path: path`/artifacts/${key}` }));
  return {
    title: 'Delete the uploaded files',
    did: () => 'Deleted the uploaded files',
    verb: 'Delete',
    command: unused.map((it) => command('artifacts', 'delete', it)).join('\n'),
    run,
    unit: 'file',
  };
}

/** Deletes a medium, and the files that were uploaded for it and that no other medium has. */
export function removeMedium(medium: Schema['Medium'], all: Schema['Medium'][]): Plan {
  const used = all.filter((it) => it !== medium).flatMap(filesOf);
  const own = [...new Set(filesOf(medium))].filter(
    (it) => /^media\/[^/]+\/[0-9a-f]{12}\//.test(it) && !used.includes(it),
  );
  const run: Plan['run'] = async (how) => {
    const outcome = await single(medium.name, { method: 'DELETE', path: path`/media/${medium.name}` })(how);
    for (const key of own) {
      if (!how.isDry) await single(key, { method: 'DELETE', path: path`/artifacts/${key}` })(how);
      outcome.changes.push({ kind: 'artifact', key, result: 'deleted', fields: [] });
    }
    return outcome;
  };
  const danger = 'Its files are deleted on all nodes.';
  return {
    title: `Remove the install media ${medium.name}`,
    did: () => `Removed the install media ${medium.name}`,
    verb: 'Remove',
    command: command('media', 'remove', medium.name),
    run,
    danger,
  };
}
