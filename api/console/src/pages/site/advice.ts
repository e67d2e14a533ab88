// What fixes a finding of the doctor. Only its fields decide, because its texts may be reworded.

import type { Finding } from './needs';

export type ClusterAction = 'endDrain' | 'renewCertificate' | 'correctTime' | 'resume';

export function actionFor({ check, node, kind, cause }: Finding): ClusterAction | undefined {
  if (check === 'draining') return 'endDrain';
  if (check === 'certificate' && node) return 'renewCertificate';
  if (check === 'clock' && !node) return 'correctTime';
  // The other findings about power name a machine, or what is wrong with BMCs.
  if (check === 'power' && !kind && !cause) return 'resume';
  return undefined;
}

const SETTINGS = ['objects', 'settings', 'cluster'];

const PAGES: Record<string, string[]> = {
  artifacts: ['objects', 'artifacts'],
  dhcp6: ['objects', 'subnets6'],
  discovery: ['discovered'],
  journal: SETTINGS,
  objects: ['objects'],
  passwords: SETTINGS,
  relays: ['objects', 'subnets'],
  roles: SETTINGS,
  'rogue-dhcp': ['objects', 'subnets'],
  'service-addresses': SETTINGS,
  syslog: SETTINGS,
  versions: ['upgrade'],
  webhooks: ['objects', 'webhooks'],
};

/** The page with the remedy. `named` is the page of the object that the finding is about. */
export function pageFor({ check, kind, key }: Finding, named?: string[]): string[] | undefined {
  if (kind === 'subnet' && key && ['pools', 'alerts'].includes(check)) return ['addresses', key];
  // It names a subnet, but the forwarders that it asks for are a setting.
  if (check === 'dns' && kind !== 'subnet6') return SETTINGS;
  return named ?? PAGES[check];
}

/** Kinds of objects, each before those that need it. */
const NEEDED_FIRST = ['artifact', 'medium', 'template', 'param', 'bootenv', 'profile'];

/** Of the findings with one cause, the one whose object the others need. */
export const rootOf = (findings: [Finding, ...Finding[]]) =>
  NEEDED_FIRST.flatMap((kind) => findings.filter((finding) => finding.kind === kind))[0] ?? findings[0];
