// The page Upgrade on a site of one node, with versions as people type them.

import assert from 'node:assert/strict';
import { PASSWORD, Tab, api, step, withBrowser } from './lab.ts';

const { to: present } = await api<{ to: string }>('GET', '/cluster/upgrade');
const [major = 0, minor = 0] = present.split('.').map(Number);
const NEXT = `${major}.${minor + 1}`;

const types = ({ page }: Tab, version: string) => page.getByLabel('To version').fill(version);

async function getsNoCommandsForAWrongVersion(tab: Tab) {
  for (const [version, why] of [
    ['latest', 'latest is not a version'],
    [`${major}.${minor + 2}.0`, 'install each minor version in turn'],
  ] as const) {
    await types(tab, version);
    await tab.sees(why);
    assert.doesNotMatch(await tab.page.getByRole('main').innerText(), /is next|apt install|Drain n1/);
  }
  await tab.isAccessible();
}

async function isToldOfTheOutage(tab: Tab) {
  await types(tab, NEXT);
  await tab.sees(`apt install ./muster_${NEXT}.0-1_amd64.deb`);
  await tab.sees('It is the only node. While it restarts, no machine can boot');
  assert.doesNotMatch(await tab.page.getByRole('main').innerText(), /other nodes|The leader comes last/);
  await tab.isAccessible();
}

async function keepsWorkingOnTheDrainedNode(tab: Tab) {
  await tab.press('Drain n1…');
  await tab.confirms('Drain', 'muster cluster drain n1');
  await tab.sees(`Node n1 is drained. Install ${NEXT}.0 on it`);
  await tab.page.reload();
  await tab.page.getByRole('button', { name: 'End the drain…' }).click();
  await tab.confirms('End the drain', 'muster cluster drain n1 --end');
  await tab.sees('It is the only node.');
}

await withBrowser(async (browser) => {
  const tab = await Tab.signedIn(browser, 'admin', PASSWORD);
  await tab.go('/console/upgrade');
  for (const part of [getsNoCommandsForAWrongVersion, isToldOfTheOutage, keepsWorkingOnTheDrainedNode])
    await step(part.name, () => part(tab));
  await tab.close();
});
