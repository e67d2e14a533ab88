// The orders to a cluster that needs a repair, or the end of its upgrade.

import { api, lab, type Tab } from '../lab.ts';
import { fromPage, reviewOf, type Case } from './held.ts';

export async function setDraining(node: string, draining: boolean) {
  await api('POST', `/cluster/${draining ? 'drain' : 'end-drain'}`, { node });
  await api('GET', `/wait/nodes/${node}?for=draining=${draining}`);
}

/** The object of these orders is the cluster. The second user lets one of its nodes take work again. */
const ofCluster = (one: Omit<Case, 'prepare' | 'meddle'>): Case => ({
  ...one,
  prepare: () => setDraining('n2', true),
  meddle: () => setDraining('n2', false),
});

const fromSite = (button: string) => fromPage('', button);

/** Nodes renew their certificates months before the doctor warns, so the finding is made up. The order is real. */
async function opensRenewal(tab: Tab, name: string) {
  const texts = { finding: 'the certificate expires in 9 days', meaning: 'clients refuse it then', next: 'renew it' };
  const findings = [{ severity: 'error', check: 'certificate', node: 'n3', ...texts }];
  await tab.go('/console/machines');
  await tab.page.route('**/diagnosis?*', (route) => route.fulfill({ json: { findings } }));
  await fromSite('Renew…')(tab, name);
  await tab.page.unroute('**/diagnosis?*');
}

/** For a restored cluster whose time is ahead, and which n4 is ready to join. Each case leaves what the next needs. */
export const REPAIRS: Case[] = [
  {
    plan: 'change/cluster.ts resume',
    open: fromSite('Resume…'),
    meddle: () => api('POST', '/cluster/resume', {}),
    says: 'This is done already.',
  },
  ofCluster({
    plan: 'change/cluster.ts correctTime',
    open: fromSite('Correct the time…'),
    did: "Corrected the cluster's time",
  }),
  ofCluster({
    plan: 'change/cluster.ts renewCertificate',
    open: opensRenewal,
    did: 'Requested a new certificate for n3',
  }),
  {
    plan: 'change/cluster.ts replace',
    async prepare() {
      // With this setting, a removed node needs a confirmation.
      await api('POST', '/apply', [{ kind: 'settings', name: 'cluster', reservations_without_quorum: true }]);
      for (const wish of ['kill n3', 'start n4']) await lab(wish);
    },
    open: fromSite('Replace by n4…'),
    meddle: () => api('POST', '/cluster/replace', { dead: 'n3', new: 'n4' }),
    says: 'This is done already.',
  },
  ofCluster({
    plan: 'change/cluster.ts confirmOff',
    open: fromSite('Confirm that it is off…'),
    did: 'Confirmed that n3 is off',
  }),
];

export const FINALIZE = ofCluster({
  plan: 'change/cluster.ts finalize',
  async open(tab, name) {
    await fromPage('upgrade', 'Finish the upgrade…')(tab, name);
    for (const text of ['older versions do not start', 'muster cluster finalize'])
      await reviewOf(tab).getByText(text).waitFor();
  },
  did: 'Finished the upgrade',
});
