// What a person can do about a need without a shell: an order to the cluster, or the page that has the remedy.

import * as orders from '../../change/cluster';
import { pageOfNamed } from '../../site/pages';
import { to } from '../../site/route.svelte';
import { session } from '../../site/session.svelte';
import { actionFor, pageFor, rootOf, type ClusterAction } from './advice';
import type { Need } from './needs';

const LABELS: Record<ClusterAction, string> = {
  endDrain: 'End the drain…',
  renewCertificate: 'Renew…',
  correctTime: 'Correct the time…',
  resume: 'Resume…',
};

/** The order that ends a need, if the user may give it now. */
export function orderFor({ findings: [finding] }: Need) {
  const action = session.offers('admin', 'cluster') && actionFor(finding);
  return action ? { label: LABELS[action], plan: () => orders[action](finding.node ?? '') } : undefined;
}

/** Where to look. What has no page of its own is about the nodes, or about room in them. */
export function linkFor({ search, findings }: Need): { label: string; href: string } {
  if (search) return { label: 'Show', href: to(['machines'], { q: search }) };
  const finding = rootOf(findings);
  if (finding.check === 'tokens') return { label: 'Show', href: to(['access'], { tab: 'tokens' }) };
  if (finding.check === 'pools' && finding.key && session.offers('write', 'subnets', { name: finding.key }))
    return { label: 'Add a pool', href: to(['objects', 'subnets', finding.key]) };
  const page = pageFor(finding, pageOfNamed(finding.kind, finding.key));
  return { label: 'Show', href: page ? to(page) : '#nodes' };
}
