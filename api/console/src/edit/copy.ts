// A copy of a template does nothing until a system uses it. This copies what leads from a bootenv to the template.
// All else stays shared, and so gets the upgrades of its content.

import type { Fields, Schema } from '../api/types';

export type Text = Pick<Schema['Template'], 'name' | 'contents'>;
export type Bootenv = Pick<Schema['Bootenv'], 'name' | 'checks' | 'files' | 'kernel_args'>;

/** Any quoted text may name a template. */
const QUOTED = /(["'`])([^"'`\s]+)(?=\1)/g;

const quoted = (text = '') => [...text.matchAll(QUOTED)].map(([, , name = '']) => name);

const namedBy = ({ checks, files = [], kernel_args }: Bootenv) => [
  checks ?? '',
  ...files.map((it) => it.template),
  ...quoted(kernel_args),
];

/** The templates that a bootenv uses, and those that `hooks` name, with all that they include. */
export function templatesOf(bootenv: Bootenv, templates: Text[], hooks: string[] = []): Text[] {
  const texts = new Map(templates.map(({ name, contents }) => [name, contents]));
  // A set also visits what is added on the way.
  const used = new Set([...namedBy(bootenv), ...hooks]);
  for (const name of used) quoted(texts.get(name)).forEach((included) => used.add(included));
  return templates.filter(({ name }) => used.has(name));
}

/** The templates by which a bootenv comes to `wanted`, and that one. None if it does not use it. */
export function wayTo(wanted: string, bootenv: Bootenv, templates: Text[]): Text[] {
  // The names of components are global, so a second definition would clash with the first.
  const copyable = templates.filter((it) => !it.contents.includes('endcomponent'));
  const includes = new Map(templatesOf(bootenv, copyable).map((it) => [it.name, quoted(it.contents)]));
  const leading = new Set(includes.has(wanted) ? [wanted] : []);
  for (const name of leading) {
    for (const [user, included] of includes) if (included.includes(name)) leading.add(user);
  }
  return copyable.filter((it) => leading.has(it.name));
}

export const nameInCopy = (system: string, template: string) => `${system}/${template}`;

/** A bootenv with the name `system`, and its own copies of the templates of `way`. */
export function copyOfSystem(bootenv: Bootenv, way: Text[], system: string): Fields[] {
  const renamed = (name: string) => (way.some((it) => it.name === name) ? nameInCopy(system, name) : name);
  const rewritten = (text = '') => text.replace(QUOTED, (_, quote: string, name: string) => quote + renamed(name));
  return [
    ...way.map(({ name, contents }) => ({ kind: 'template', name: renamed(name), contents: rewritten(contents) })),
    {
      kind: 'bootenv',
      ...bootenv,
      name: system,
      description: `A copy of ${bootenv.name}`,
      checks: bootenv.checks ? renamed(bootenv.checks) : undefined,
      files: bootenv.files?.map((it) => ({ ...it, template: renamed(it.template) })),
      kernel_args: rewritten(bootenv.kernel_args),
    },
  ];
}
