// A pool that was full, a second network, the end of a running lease, and spreadsheets with mistakes.

import assert from 'node:assert/strict';
import { discover, lease } from '../dhcp.ts';
import { api, type Tab } from '../lab.ts';

const SITE_KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG net-first';
const NEW_KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcH net-second';

const mac = (slot: number) => `52:54:00:91:00:0${slot}`;
const row = (tab: Tab, name: string) => tab.page.getByRole('row').filter({ hasText: name });

function chooses(tab: Tab, ...rows: string[]) {
  const buffer = Buffer.from(['name,mac,serial,rack', ...rows].join('\n'));
  return tab.page.locator('input[type=file]').setInputFiles({ name: 'net.csv', mimeType: 'text/csv', buffer });
}

async function enlargesAFullPool(tab: Tab) {
  const link = '10.91.1.1';
  await api('POST', '/subnets', { name: 'net-full', cidr: '10.91.1.0/24', pools: ['10.91.1.100-10.91.1.100'] });
  await lease(mac(0), { link });
  await api('POST', '/machines', { name: 'net-late', macs: [mac(1)] });
  await api('POST', '/machines/net-late/install', { bootenv: 'lab-install' });
  await discover(mac(1), { link, pxe: true });
  await tab.go('/console/machines/net-late');
  const why = tab.page.getByRole('region', { name: 'Why net-late does not boot' });
  await why.getByText('It got no address in subnet net-full').waitFor();
  await why.getByRole('link', { name: 'See subnet net-full' }).waitFor();

  await api('PATCH', '/subnets/net-full', { pools: ['10.91.1.100-10.91.1.101'] });
  await why.getByText('in subnet net-full, but would get one now').waitFor();
  assert.equal(await why.getByText('address is free').count(), 0);
  await tab.go('/console/machines/net-late?tab=boot');
  await tab.page.getByText('What DHCP says').click();
  await tab.sees('This cause is gone');
  await lease(mac(1), { link, pxe: true });
  await tab.go('/console/machines/net-late');
  await why.waitFor({ state: 'detached' });
  await api('DELETE', '/machines/net-late/install');
}

/** The nodes of the lab have one network, which is set up. So this adds another one to their answer. */
async function pretendASecondNetwork(tab: Tab) {
  const suggested = { name: 'net-second', cidr: '10.91.2.0/24', mode: 'proxy', protect_in_use: true };
  const networks = [{ interface: 'eth1', dhcp_servers: ['10.91.2.1'], suggested }];
  const json = { ...(await api<object>('GET', '/setup/networks?interface=eth1')), networks };
  await tab.page.route('**/setup/networks', (route) => route.fulfill({ json }));
}

async function setsUpASecondNetwork(tab: Tab) {
  type Profile = { name: string; params?: Record<string, unknown> };
  const params = async () =>
    (await api<{ items: Profile[] }>('GET', '/profiles')).items.find(({ name }) => name === 'global')?.params ?? {};
  const { ssh_authorized_keys = null } = await params();
  const first = { ssh_authorized_keys: [SITE_KEY], 'net-motd': 'hello' };
  await api('POST', '/apply', [{ kind: 'profile', name: 'global', params: first }]);
  await pretendASecondNetwork(tab);
  await tab.go('/console/setup');
  await tab.page.getByRole('list', { name: 'The site has these SSH keys' }).getByText(SITE_KEY).waitFor();
  await tab.page.getByLabel('More SSH public keys').fill(NEW_KEY);
  await tab.press('Show the site file');
  await tab.page.getByRole('region', { name: 'Your site file' }).getByText(SITE_KEY).waitFor();
  await tab.isAccessible();
  await tab.press('Apply…');
  await tab.page.getByRole('dialog').getByText(NEW_KEY).waitFor();
  assert.doesNotMatch(await tab.page.locator('body').innerText(), /protect/i);
  await tab.confirms('Apply');
  const now = await params();
  assert.deepEqual([now.ssh_authorized_keys, now['net-motd']], [[SITE_KEY, NEW_KEY], 'hello']);
  await api('DELETE', '/subnets/net-second');
  await api('PATCH', '/profiles/global', { params: { ssh_authorized_keys, 'net-motd': null } });
}

async function asksWhoHasARunningLease(tab: Tab) {
  const address = await lease(mac(2));
  const { bound_at } = await api<{ bound_at: string }>('GET', `/leases/${address}`);
  await tab.go(`/console/addresses?address=${address}&at=${bound_at}`);
  const expiry = await tab.page.locator('dt:text("Expires") + dd time').getAttribute('title');
  const answer = await tab.page
    .getByRole('status')
    .filter({ hasText: mac(2) })
    .innerText();
  assert.ok(answer.endsWith(`the lease expires ${expiry}`), `${answer}, but it expires ${expiry}`);
}

async function correctsASheetInOnePass(tab: Tab) {
  await api('POST', '/machines', { name: 'net-known', macs: [mac(3)], labels: { rack: 'net-r1' } });
  await tab.go('/console/import');
  tab.expected = /422.*\/import\/machines/;
  await chooses(tab, 'net-cut,52:54:00:91:00:0', `net-twin,${mac(3)}`, 'net-nothing');
  const refusal = tab.page.getByRole('alert');
  for (const fault of [/row 2: .*is cut off/, /row 3: .*net-known/, /row 4: .*needs a MAC/])
    await refusal.filter({ hasText: fault }).waitFor();

  await chooses(tab, 'net-short,52:54:0:91:0:4', 'net-known,,,net-r2', 'net-ordered,,NET91X');
  await row(tab, 'net-short').getByText(mac(4)).waitFor();
  await row(tab, 'net-known').getByText('labels.rack: net-r1 → net-r2').waitFor();
  await tab.sees('1 row with a serial and no MAC');
  await tab.press('Import…');
  await tab.sees('rack: net-r2');
  await tab.confirms('Import 3 objects', 'rack: net-r1');
  await tab.page.getByRole('link', { name: 'Expected machines' }).waitFor();
  await tab.isAccessible();

  await tab.go('/console/machines?q=NET91X');
  await tab.press(/^\d+ expected machines?$/);
  await row(tab, 'net-ordered').waitFor();
  await api('DELETE', '/expected/net-ordered');
}

export const chapters = [enlargesAFullPool, setsUpASecondNetwork, asksWhoHasARunningLease, correctsASheetInOnePass];
