// The first hour beside a router: the site file, a boot in proxy mode, the disk of an install, and a better name.

import assert from 'node:assert/strict';
import { NODES, discover, lease, takeFrom } from '../dhcp.ts';
import { HOME, api, askForScript, discovering, report, type Tab } from '../lab.ts';

const DESK = '10.77.0.3';
const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl ana';

const mac = (slot: number) => `52:54:00:87:00:0${slot}`;
const row = (tab: Tab, name: string) => tab.page.getByRole('row').filter({ hasText: name });
const steps = (tab: Tab) => tab.page.getByRole('list', { name: 'Steps of the latest boot' });

/** The lab has no router, so this stands in for the probe. `story.ts` uses the real one. */
function pretendARouter(tab: Tab) {
  const suggested = { name: 'office', cidr: '10.87.0.0/24', mode: 'proxy', pool: '10.87.0.100-10.87.0.199' };
  const network = { interface: 'eth1', asks_about_unknown: true, dhcp_servers: ['10.87.0.1'], suggested };
  return tab.page.route('**/setup/networks', (route) => route.fulfill({ json: { node: 'n1', networks: [network] } }));
}

async function setsUpBesideARouter(tab: Tab) {
  await pretendARouter(tab);
  await tab.go('/console/setup');
  await tab.sees('DHCP server found: 10.87.0.1');
  await tab.page.getByRole('radio', { name: 'full mode' }).check();
  await tab.page.getByRole('alert').getByText('already has a DHCP server').waitFor();
  await tab.page.getByLabel('I understand the risk').and(tab.page.locator(':invalid')).check();
  await tab.press('Show the site file');
  const file = tab.page.getByRole('region', { name: 'Your site file' });
  await file.getByText('10.87.0.100-10.87.0.199').waitFor();
  await tab.isAccessible();
  await tab.page.getByRole('radio', { name: 'proxy mode' }).check();
  await file.waitFor({ state: 'detached' });
  await tab.page.getByRole('radio', { name: 'Boot their own disk', checked: true }).waitFor();

  tab.expected = /422.*site-file/;
  const keys = tab.page.getByLabel('SSH public keys');
  await keys.fill('no key');
  await tab.press('Show the site file');
  await keys.and(tab.page.locator('[aria-invalid=true]')).waitFor();
  await keys.fill(KEY);
  await tab.press('Show the site file');
  assert.equal((await tab.downloads('Download site.yaml')).text, await file.locator('pre').textContent());
  await tab.press('Apply…');
  await tab.confirms('Apply', '+ mode: proxy', 'unknown_bootenv: local', KEY);
  assert.equal((await api<{ mode: string }>('GET', '/subnets/office')).mode, 'proxy');
  await api('DELETE', '/subnets/office');
  await api('PATCH', '/settings/cluster', { unknown_bootenv: 'hold' });
}

async function followsABootInProxyMode(tab: Tab) {
  await api('POST', '/machines', { name: 'first-proxy', macs: [mac(1)] });
  await api('POST', '/machines/first-proxy/install', { bootenv: 'lab-install' });
  await discovering(async () => {
    // A node that has not applied the new mode yet would offer an address. A read brings it up to date.
    for (const node of NODES) await api('GET', '/subnets/lab', undefined, `https://${node}:8092`);
    await discover(mac(1));
    await tab.go('/console/machines/first-proxy?tab=boot');
    await tab.page.getByText('did not answer its DISCOVER').first().waitFor({ state: 'attached' });
    assert.equal(await tab.page.getByText(/It got no address|refusal/).count(), 0);
    await discover(mac(1), { pxe: true });
    await steps(tab).getByText('Proxy DHCP').first().waitFor();
    await takeFrom('10.77.0.1', mac(1), DESK);
    await steps(tab).getByText(`${DESK}, from another DHCP server`).waitFor();
    await askForScript(mac(1));
    await tab.isAccessible();
    await tab.go('/console/boots?q=first-proxy');
    await row(tab, 'first-proxy')
      .getByText(/Proxy DHCP, Address, .*Script/)
      .waitFor();
    await tab.go('/console/machines?q=first-proxy');
    await row(tab, 'first-proxy').getByText(DESK).waitFor();
    await tab.go(`/console/addresses?address=${DESK}`);
    await tab.sees('first-proxy, from another DHCP server');
  });
  await api('DELETE', '/machines/first-proxy/install');
}

async function learnsThatItAskedFromAWrongAddress(tab: Tab) {
  await api('POST', '/machines', { name: 'first-astray', macs: [mac(2)] });
  await api('POST', '/machines/first-astray/install', { bootenv: 'lab-install' });
  await lease(mac(2), { pxe: true });
  await askForScript(mac(2));
  await tab.go('/console/machines/first-astray');
  await tab.page.getByRole('region', { name: 'Why first-astray does not boot' }).getByText(DESK).waitFor();
  await steps(tab).getByText('told to wait, for the reason above').waitFor();
  await tab.isAccessible();
  await tab.go('/console/boots?q=is:waiting');
  await row(tab, 'first-astray').getByText(DESK).waitFor();
  await tab.page.setViewportSize({ width: 1024, height: 800 });
  await tab.go('/console/machines?q=is:held');
  const state = row(tab, 'first-astray').getByRole('cell', { name: 'Pending · Waiting · cannot boot lab-install' });
  assert.ok(
    await state.evaluate((cell) => cell.scrollWidth <= cell.clientWidth && cell.scrollHeight <= cell.clientHeight + 2),
  );
  await api('DELETE', '/machines/first-astray/install');
}

async function seesOneExpiryOfALease(tab: Tab) {
  const address = await lease(mac(3));
  const { promised_until } = await api<{ promised_until: string }>('GET', `/leases/${address}`);
  await tab.go(`/console/leases?q=${address}&sort=-expires_at`);
  await tab.page.locator('[aria-sort=descending]', { hasText: 'Expires' }).waitFor();
  const listed = await row(tab, address).locator('time').getAttribute('datetime');
  assert.equal(Date.parse(listed ?? ''), Date.parse(promised_until));
  await tab.go(`/console/addresses?address=${address}`);
  assert.equal(await tab.page.locator('dt:text("Expires") + dd time').getAttribute('datetime'), listed);
}

async function picksTheDisksOfAnInstall(tab: Tab) {
  await api('POST', '/apply/content', await api('GET', '/built-in/debian-13'));
  await api('POST', '/params', { name: 'first-unread', default: 'set' });
  await discovering(async () => {
    const disks = [
      { name: 'sda', size_mb: 480_000, model: 'BOSS', serial: '0087' },
      { name: 'sdb', size_mb: 960_000, model: 'PM893', serial: 'S87B' },
    ];
    await report(mac(4), { serial: 'FIRST-4', disks, cards: [{ name: 'eth0', mac: mac(4) }] });
    await api('POST', `/discovered/${mac(4)}/accept`, { name: 'first-disks' });
  });
  const savedDisks = async () =>
    (await api<{ params: Record<string, unknown> }>('GET', '/machines/first-disks')).params['install-disk'];
  await tab.go('/console/install?machine=first-disks&bootenv=debian-13');
  await tab.sees("Show the site's other params");
  await tab.sees('Add install media');
  assert.equal(await tab.page.getByLabel(/first-unread|registration/).count(), 0);
  await tab.page.getByRole('radio', { name: 'sda: 480 GB, BOSS' }).check();
  await tab.isAccessible();
  await tab.press('Save 1 param…');
  await tab.confirms('Save');
  assert.deepEqual(await savedDisks(), { serial: '0087' });
  await tab.sees('Set by machine');
  await tab.page.getByText(/\d+ more params/).click();
  await tab.page.getByLabel(/install-layout$/).selectOption('raid1');
  await tab.page.getByRole('checkbox', { name: 'sdb: 960 GB' }).check();
  await tab.press('Save 2 params…');
  await tab.confirms('Save');
  assert.deepEqual(await savedDisks(), [{ serial: '0087' }, { serial: 'S87B' }]);
  await tab.press("Show the site's other params");
  await tab.page.getByLabel('first-unread').waitFor();
  await installsOnlyOnTheDiskOfTheReview(tab);
}

/** Somebody else names the other disk of `first-disks` while the review is open. */
async function installsOnlyOnTheDiskOfTheReview(tab: Tab) {
  const namesDisk = (serial: string) =>
    api('PATCH', '/machines/first-disks', { params: { 'install-disk': { serial }, 'install-layout': null } });
  const install = async () => (await api<{ install?: object }>('GET', '/machines/first-disks')).install;
  const plan = tab.page.getByRole('dialog').getByRole('list', { name: 'Plan' });
  await api('PATCH', '/bootenvs/lab-install', { takes_install_disk: true });
  await namesDisk('0087');
  await tab.go('/console/machines/first-disks');
  await tab.go('/console/install?machine=first-disks&bootenv=lab-install');
  await tab.press('Install…');
  await plan.filter({ hasText: 'Erases 0087' }).waitFor();

  await namesDisk('S87B');
  await tab.press('Install');
  await tab.sees('The plan has changed, so nothing was done.');
  await plan.filter({ hasText: 'Erases S87B' }).waitFor();
  assert.ok(!(await install()));
  await tab.isAccessible();
  await tab.confirms('Install', 'Loses data', 'muster machines install first-disks --bootenv lab-install --reinstall');
  assert.ok(await install());
  await api('DELETE', '/machines/first-disks/install');
}

async function addsAndRenamesAMachine(tab: Tab) {
  await tab.go('/console/objects/machines?new=1');
  await tab.page.getByLabel('Name', { exact: true }).fill('first-typo');
  await tab.page.getByLabel('MAC addresses').fill(mac(5));
  await tab.press('Review…');
  await tab.confirms('Create', `muster machines add first-typo --mac ${mac(5)}`);
  const list = await tab.another(`${HOME}/console/machines?q=${mac(5)}`);
  await row(list, 'first-typo').waitFor();
  await tab.acts('Rename…');
  await tab.page.getByLabel('New name').fill('first-web');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Rename', '+ name: first-web', 'muster machines rename first-typo first-web');
  await tab.page.waitForURL(/machines\/first-web$/);
  await row(list, 'first-web').waitFor();
  assert.equal(await row(list, 'first-typo').count(), 0);
  await tab.settled();
  await api('POST', '/machines/first-web/rename', { name: 'first-db' });
  await tab.page.waitForURL(/machines\/first-db$/);
}

async function addsAndInstallsAnUnknownMachine(tab: Tab) {
  const unknown = '52:54:00:87:ab:cd';
  await api('POST', '/machines', { name: 'first-mistyped', macs: ['52:54:00:87:ab:cb'] });
  await lease(unknown, { pxe: true });
  await askForScript(unknown);
  await tab.press('Discovered');
  await row(tab, unknown).getByRole('link', { name: 'Is this first-mistyped' }).waitFor();
  await tab.isAccessible();
  await tab.press(`Add ${unknown}`);
  await tab.page.getByLabel('Name').fill('first-stranger');
  await tab.press('Review…');
  await tab.confirms('Create', unknown, '+ bootenv: hold');
  await tab.page.getByRole('radio', { name: /^lab-install/ }).check();
  await tab.press('Install…');
  await tab.confirms('Install', 'muster machines install first-stranger');
  await tab.page.getByRole('status', { name: 'State' }).getByText('Pending').waitFor();
  await tab.go('/console/discovered');
  assert.equal(await row(tab, unknown).count(), 0);
  await api('DELETE', '/machines/first-stranger/install');
}

async function learnsFirstThatAnOsNeedsMedia(tab: Tab) {
  await tab.press('Content');
  await tab.press('Add debian-12');
  await tab.sees('muster media add debian-12');
  await tab.isAccessible();
  await tab.press('Add without media…');
  await tab.sees('content pack to be created');
}

export const chapters = [
  setsUpBesideARouter,
  followsABootInProxyMode,
  learnsThatItAskedFromAWrongAddress,
  seesOneExpiryOfALease,
  picksTheDisksOfAnInstall,
  addsAndRenamesAMachine,
  addsAndInstallsAnUnknownMachine,
  learnsFirstThatAnOsNeedsMedia,
];
