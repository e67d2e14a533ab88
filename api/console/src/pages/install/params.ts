// Which params matter for an OS, and the values of `install-disk` that people can pick.

import { templatesOf, type Bootenv, type Text } from '../../edit/copy';
import { diskSize, joined, type Hardware } from '../../site/hardware';

/** Nodes read these themselves, to choose the install media and the boot loader, and to name the erased disks. */
const READ_BY_NODES = ['architecture', 'secure-boot', 'install-medium', 'install-disk'];

/** `params.name` or `params["name"]` in a template. */
const PARAM = /\bparams\??(?:\.(\w+)|\[\s*["'`]([^"'`]+))/g;

/** The params that the templates of a bootenv read. One of the `values` may name a further template, as hooks do. */
export function paramsOf(
  bootenv: Bootenv,
  templates: Text[],
  values: { name: string; value?: unknown }[],
): Set<string> {
  const readWith = (hooks: string[]) => {
    const texts = [bootenv.kernel_args, ...templatesOf(bootenv, templates, hooks).map(({ contents }) => contents)];
    return [...texts.join('\n').matchAll(PARAM)].map(([, dotted, quoted]) => dotted ?? quoted ?? '');
  };
  const direct = readWith([]);
  const hooks = values.flatMap(({ name, value }) =>
    direct.includes(name) && typeof value === 'string' ? [value] : [],
  );
  return new Set([...READ_BY_NODES, ...readWith(hooks)]);
}

/** Whether the value of a built-in param names a disk or an address that only one machine can have. */
export const namesOneThing = (param: string, value: unknown) =>
  (['install-disk', 'install-storage'].includes(param) && /"(serial|wwn)":|by-id/.test(JSON.stringify(value))) ||
  (param === 'network' && /"addresses":\["[^"]*\/|"macaddress":/.test(JSON.stringify(value)));

type Disk = Hardware['disks'][number];

export interface DiskChoice {
  label: string;
  value: Record<string, string>;
}

/** A serial or a WWN stays the same at each boot, but some enclosures give all their disks the same one. */
function choiceOf(disk: Disk, all: Disk[]): DiskChoice {
  const isUnique = (field: 'serial' | 'wwn') =>
    disk[field] && all.every((other) => other === disk || other[field] !== disk[field]);
  const field = (['serial', 'wwn'] as const).find(isUnique);
  const identity = field ? `${field} ${disk[field]}` : 'by its name, which can change at each boot';
  const notes = [
    disk.blank ? 'no data when discovered' : 'may have data',
    disk.removable && 'removable',
    disk.remote && 'SAN',
  ];
  return {
    label: `${disk.name}: ${joined([diskSize(disk.size_mb), disk.model, identity, ...notes])}`,
    value: field ? { [field]: disk[field] } : { path: `/dev/${disk.name}` },
  };
}

/** The disks that a machine has reported, and the rules that fit any machine. */
export const diskChoices = (disks: Disk[]): DiskChoice[] => [
  ...disks.map((disk) => choiceOf(disk, disks)),
  ...['smallest', 'largest'].map((size) => ({ label: `The ${size} disk`, value: { size } })),
];
