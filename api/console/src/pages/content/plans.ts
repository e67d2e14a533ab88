// The plans for systems and their media.

import { path, read } from '../../api/request';
import type { Fields, Schema } from '../../api/types';
import { each, inTurn, nothing, single, type Plan } from '../../change/plan.svelte';
import { command, count, line } from '../../site/words';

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

/** Writes a medium. With `withContent`, the built-in content of its system is added too. */
export function addMedium(medium: Fields, file: string, withContent: boolean, replaced?: Schema['Medium']): Plan {
  const name = line(medium.name);
  const headers = replaced ? undefined : { 'if-none-match': '*' };
  const put = single(name, { method: 'PUT', path: path`/media/${name}`, body: medium, headers });
  const system = medium.system ? ['--as', line(medium.system)] : [];
  return {
    title: `Add the install media ${name}`,
    did: () => `${replaced ? 'Replaced' : 'Added'} the install media ${name}`,
    verb: replaced ? 'Replace' : 'Add',
    command: command('media', 'import', `./${file}`, ...system, '--name', name, ...(replaced ? ['--replace'] : [])),
    // Content first: the medium is tried with its templates.
    run: withContent ? inTurn(name, addContent(line(medium.system)), 'The content pack is added', put) : put,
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
    did: (done) => `Deleted ${count(done.length, 'uploaded file')}`,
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
  const removeFiles: Plan['run'] = async (how) => {
    // As long as the medium exists, a dry run would refuse to delete them.
    if (!how.isDry) for (const key of own) await single(key, { method: 'DELETE', path: path`/artifacts/${key}` })(how);
    return { ...nothing(), changes: own.map((key) => ({ kind: 'artifact', key, result: 'deleted', fields: [] })) };
  };
  const remove = single(medium.name, { method: 'DELETE', path: path`/media/${medium.name}` });
  const run = inTurn(medium.name, remove, 'The install media are removed', removeFiles);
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
