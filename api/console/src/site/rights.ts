// Reads the rules of a user, to leave out what would be refused. The nodes decide; this only saves dead buttons.

export type Verb =
  | 'read'
  | 'write'
  | 'delete'
  | 'install'
  | 'render'
  | 'secrets'
  | 'power'
  | 'run'
  | 'claim'
  | 'console'
  | 'firmware'
  | 'raid'
  | 'rotate_password'
  | 'read_password'
  | 'admin';

export interface Rule {
  verbs: string[];
  kinds: string[];
  selector?: Record<string, string> | null;
  names?: string[] | null;
}

export interface Thing {
  name: string;
  labels?: Record<string, string> | null;
}

export function allows(rules: Rule[], verb: Verb, kind: string, thing?: Thing): boolean {
  const isNamed = (name: string) => (it: string) => (it.endsWith('*') ? name.startsWith(it.slice(0, -1)) : it === name);
  const covers = ({ selector, names }: Rule) =>
    !thing ||
    (Object.entries(selector ?? {}).every(([label, value]) => thing.labels?.[label] === value) &&
      (names?.some(isNamed(thing.name)) ?? true));
  // `admin` includes these verbs only on all kinds.
  const isAdmin = ({ verbs, kinds }: Rule) =>
    verbs.includes('admin') &&
    (!['power', 'run', 'console', 'firmware', 'raid', 'rotate_password', 'read_password'].includes(verb) ||
      kinds.includes('*'));
  // Whoever changes a script, or chooses one for a pool, is root on machines, so rules on `*` leave these kinds out.
  // They leave out IPv6 subnets and power drivers too, which are newer than they are.
  const mustBeNamed =
    ['tasks', 'workflows', 'pools', 'subnets6', 'drivers'].includes(kind) && ['write', 'delete'].includes(verb);
  const isGiven = ({ verbs, kinds }: Rule) => verbs.includes(verb) && (!mustBeNamed || kinds.includes(kind));
  const isAbout = ({ kinds }: Rule) =>
    kinds.includes(kind) ||
    kinds.includes('*') ||
    (verb === 'read' && kind === 'subnets6' && kinds.includes('subnets'));
  return rules.some((rule) => (verb === 'read' || isGiven(rule) || isAdmin(rule)) && isAbout(rule) && covers(rule));
}
