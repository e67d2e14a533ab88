// An administrator takes three nodes from the last release to this version, as the page Upgrade says.

import assert from 'node:assert/strict';
import { PASSWORD, Tab, api, lab, step, withBrowser } from './lab.ts';
import { OUTAGE, liveVia } from './nodes.ts';
import { FINALIZE } from './reviews/cluster.ts';
import { checkAll } from './reviews/held.ts';

interface Progress {
  to: string;
  schema: number;
  supported_schema: number;
}

const versions = async () =>
  (await api<{ nodes: { version: string }[] }>('GET', '/cluster')).nodes.map((it) => it.version);

async function install(node: string) {
  for (const wish of [`stop ${node}`, `upgrade ${node}`, 'heal']) await lab(wish);
}

const [OLD = ''] = await versions();
// The console of the last release is not tested here, so the node of the page goes first.
await install('n1');
const { to: NEW, schema: OLD_SCHEMA } = await api<Progress>('GET', '/cluster/upgrade');
assert.notEqual(NEW, OLD);

async function labels(tab: Tab, label: string) {
  await tab.go('/console/machines/web1');
  await tab.acts('Label…');
  await tab.page.getByLabel('Labels').fill(label);
  await tab.press('Review…');
  await tab.confirms('Label', `muster machines label web1 ${label}`);
  await tab.page.getByRole('link', { name: label }).waitFor();
}

async function worksBesideOldNodes(tab: Tab) {
  await api('POST', '/machines', { name: 'web1', macs: ['52:54:00:00:00:01'] });
  await labels(tab, 'upgraded=1');
}

async function waitsForANodeOfItsVersion(tab: Tab) {
  await lab('kill n1');
  await tab.sees('No node with the version of this page is ready.');
  await tab.sees(`runs ${OLD}`);
  await tab.page.getByRole('button', { name: /Load the page from n[23]/ }).waitFor();
  assert.equal(await tab.page.getByRole('button', { name: 'Actions' }).count(), 0);
  await tab.isAccessible();
  await lab('heal');
  await liveVia(tab, 'n1');
}

async function seesTheWayBack(tab: Tab) {
  await tab.go(`/console/upgrade?to=${OLD}`);
  await tab.sees('n1 is next');
  await tab.sees(`apt install --allow-downgrades ./muster_${OLD}-1_amd64.deb`);
}

/** Returns the name of the node. */
async function upgradesTheNextNode(tab: Tab, left: RegExp) {
  await tab.go('/console/upgrade');
  await tab.sees(`apt install ./muster_${NEW}-1_amd64.deb`);
  await tab.sees('It may go now. The other nodes keep the site running.');
  const heading = await tab.page.getByRole('heading', { name: 'is next' }).filter({ hasText: left }).innerText();
  const [node = ''] = heading.split(' ');
  await tab.isAccessible();
  await tab.press(`Drain ${node}…`);
  await tab.confirms('Drain', `muster cluster drain ${node}`);
  await tab.sees(`Node ${node} is drained. Install ${NEW} on it`);
  await install(node);
  await tab.page.getByRole('row', { name: new RegExp(`^${node}.*${NEW}`) }).waitFor();
  return node;
}

async function upgradesTheOthers(tab: Tab) {
  const second = await upgradesTheNextNode(tab, /n[23]/);
  await lab('kill n1');
  await liveVia(tab, second);
  await labels(tab, 'upgraded=2');
  await lab('heal');
  await upgradesTheNextNode(tab, second === 'n2' ? /n3/ : /n2/);
}

async function finishes(tab: Tab) {
  await tab.sees('The cluster still uses the old schema, so you can go back.');
  await tab.isAccessible();
  assert.equal((await api<Progress>('GET', '/cluster/upgrade')).schema, OLD_SCHEMA);
  await checkAll(tab, [FINALIZE], OUTAGE);
  await tab.sees(`All nodes run ${NEW}. Type a newer version`);
  const { schema, supported_schema } = await api<Progress>('GET', '/cluster/upgrade');
  assert.ok(schema > OLD_SCHEMA && schema === supported_schema, `the schema is ${schema}`);
  assert.deepEqual(await versions(), [NEW, NEW, NEW]);
  await tab.page.getByLabel('To version').fill(OLD);
  await tab.sees(`so ${OLD} will not start`);
  assert.equal(await tab.page.getByRole('group', { name: 'Command' }).count(), 0);
  await labels(tab, 'upgraded=3');
}

await withBrowser(async (browser) => {
  const tab = await Tab.signedIn(browser, 'admin', PASSWORD);
  tab.expected = OUTAGE;
  tab.page.on('response', (answer) => {
    if (answer.headers()['muster-version'] === OLD && !answer.url().endsWith('/healthz'))
      tab.faults.push(`an old node has answered ${answer.url()}`);
  });
  for (const part of [worksBesideOldNodes, waitsForANodeOfItsVersion, seesTheWayBack, upgradesTheOthers, finishes])
    await step(part.name, () => part(tab));
  await tab.close();
});
