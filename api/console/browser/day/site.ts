// The first screen on a bad day, sessions in several tabs, and nodes.

import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { lease } from '../dhcp.ts';
import { HOME, PATIENCE_MS, Tab, USER_PASSWORD, addUser, api, lab } from '../lab.ts';
import { OUTAGE, liveVia } from '../nodes.ts';

const findings = ({ page }: Tab) => page.getByRole('region', { name: 'Findings' });
const quorum = ({ page }: Tab) => page.getByRole('status', { name: 'Quorum' });

/** The lines with this text, also those that are folded away. */
const lines = (tab: Tab, text: string | RegExp) =>
  findings(tab)
    .locator('li')
    .filter({ has: tab.page.locator('summary', { hasText: text }) });

async function findsAFullPoolAndSeesItGo(tab: Tab) {
  await api('POST', '/subnets', { name: 'site-tiny', cidr: '10.83.1.0/24', pools: ['10.83.1.10-10.83.1.10'] });
  await lease('52:54:00:83:00:01', { link: '10.83.1.1' });
  await tab.page.reload();
  const full = lines(tab, 'site-tiny has no free address');
  const meaning = full.getByText('New clients get no answer');
  await full.waitFor();
  assert.ok(await meaning.isHidden());
  await full.locator('summary').press('Enter');
  await meaning.waitFor();
  assert.equal(
    await full.getByRole('link', { name: 'Add a pool' }).getAttribute('href'),
    '/console/objects/subnets/site-tiny',
  );
  await tab.isAccessible();
  await api('PATCH', '/subnets/site-tiny', { pools: ['10.83.1.10-10.83.1.99'] });
  await full.waitFor({ state: 'detached' });
}

async function readsWhenThingsBegan(tab: Tab) {
  await addUser('site-hugo', ['viewer']);
  const line = tab.page.getByRole('listitem').filter({ hasText: 'admin created user' }).first();
  await line.waitFor();
  const first = await line.locator('time').getAttribute('datetime');
  // Times are shown in seconds, so the next user comes in a later one.
  const now = Date.now();
  await tab.page.waitForFunction((since) => Date.now() > since + 1000, now);
  await addUser('site-ida', ['viewer']);
  await line.getByText(/\d\d:\d\d:\d\d–\d\d:\d\d:\d\d/).waitFor();
  assert.ok(Date.parse((await line.locator('time').getAttribute('datetime')) ?? '') <= Date.parse(first ?? ''));
}

async function worksInSeveralTabs(_: Tab, browser: Browser) {
  await addUser('site-tabs', ['viewer']);
  const first = await Tab.signedIn(browser, 'site-tabs', USER_PASSWORD);
  const second = await first.another(`${HOME}/console/machines`);
  await second.page.getByRole('button', { name: 'site-tabs' }).waitFor();
  assert.doesNotMatch(await second.page.evaluate(() => JSON.stringify(localStorage) + document.cookie), /mst_/);
  first.expected = /status of 401/;
  await second.signOut();
  await first.sees('Sign in to Muster');
  assert.equal(await first.page.evaluate(() => sessionStorage.getItem('muster-token')), null);
  await first.signIn('site-tabs', USER_PASSWORD);
  await second.page.getByRole('button', { name: 'site-tabs' }).waitFor();
  await first.close();
}

async function drainsANodeAndEndsTheDrain(tab: Tab) {
  const row = tab.page.getByRole('group', { name: 'Nodes' }).getByRole('row', { name: /^n2/ });
  // The node may be the leader.
  tab.expected = OUTAGE;
  await row.getByRole('button', { name: 'Drain…' }).click();
  await tab.sees('finishes its transfers');
  await tab.isAccessible();
  await tab.confirms('Drain', 'muster cluster drain n2');
  const drained = lines(tab, 'n2 is drained');
  await drained.waitFor({ state: 'attached' });
  await row.getByRole('button', { name: 'End the drain…' }).click();
  await tab.confirms('End the drain', 'muster cluster drain n2 --end');
  await row.getByRole('button', { name: 'Drain…', exact: true }).waitFor();
  await drained.waitFor({ state: 'detached' });
}

async function loadsThePageOfANewerVersion(tab: Tab) {
  await tab.go('/console/upgrade');
  const headers = { 'muster-node': 'n1', 'muster-version': '99.0.0' };
  const shared = { 'access-control-allow-origin': HOME, 'access-control-expose-headers': Object.keys(headers).join() };
  await tab.page.route('**/healthz', (route) =>
    route.fulfill({ json: { status: 'alive' }, headers: { ...headers, ...shared } }),
  );
  await tab.sees('Node n1 runs 99.0.0');
  assert.equal(await tab.page.getByRole('button', { name: 'Drain…' }).count(), 0);
  await Promise.all([tab.page.waitForEvent('load'), tab.press('Load the page from n1')]);
  await liveVia(tab, 'n1');
  await tab.page.getByRole('button', { name: 'Drain…' }).first().waitFor();
  assert.equal(tab.page.url(), `${HOME}/console/upgrade`);
}

async function seesNodesFirstInAnOutage(tab: Tab, browser: Browser) {
  tab.expected = OUTAGE;
  // Elections and diagnoses that wait for dead nodes take their time.
  tab.page.setDefaultTimeout(PATIENCE_MS);
  await tab.page.setViewportSize({ width: 390, height: 800 });
  await quorum(tab).getByText('3 of 3 nodes live').waitFor();
  await lab('kill n3');
  await quorum(tab).getByText('2 of 3 nodes live').waitFor();
  await lines(tab, 'n3 is down').waitFor();
  assert.equal(await lines(tab, /n3|voters/).count(), 1);
  await tab.page.evaluate(() => scrollTo(0, 0));
  const dead = await tab.page.getByRole('row', { name: /^n3.*Silent/ }).boundingBox();
  assert.ok(dead && dead.y + dead.height < 800, 'the dead node is on the first screen');
  await tab.isAccessible();

  await lab('kill n2');
  await quorum(tab).getByText('No quorum').waitFor();
  await lines(tab, 'no quorum').waitFor();
  assert.equal(await lines(tab, /n2|n3|quorum/).count(), 1);
  const second = await tab.another(HOME);
  await quorum(second).getByText('No quorum').waitFor();
  const stranger = await Tab.open(browser);
  stranger.expected = OUTAGE;
  await stranger.page.goto(HOME);
  await stranger.sees('The cluster has no quorum, so nobody can sign in.');
  await stranger.isAccessible();
  await stranger.close();

  await lab('heal');
  await quorum(tab).getByText('3 of 3 nodes live').waitFor();
  await lines(tab, /down|quorum|minority/)
    .first()
    .waitFor({ state: 'detached' });
}

export const chapters = [
  findsAFullPoolAndSeesItGo,
  readsWhenThingsBegan,
  worksInSeveralTabs,
  drainsANodeAndEndsTheDrain,
  loadsThePageOfANewerVersion,
  seesNodesFirstInAnOutage,
];
