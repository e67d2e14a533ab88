// A part of the story: a new rack comes with a sheet, is switched on and discovered, and is installed.

import assert from 'node:assert/strict';
import { BMC_PASSWORD, addBmc, busy, controllerOf, running } from './controllers.ts';
import { MARKUP, api, lab, report as reportHardware, type Tab } from './lab.ts';

const mac = (slot: number) => `52:54:00:09:00:0${slot}`;

const showsNoPassword = async (tab: Tab) => assert.ok(!(await tab.page.content()).includes(BMC_PASSWORD));

export async function importsASheet(tab: Tab) {
  const row = (slot: number, card = mac(slot)) =>
    `r9-${slot};${card};r9;${controllerOf(`r9-${slot}`)};root;${BMC_PASSWORD};x`;
  const choose = (...rows: string[]) => {
    const buffer = Buffer.from([`Host;MAC;Rack;Mgmt IP;User;Password;${MARKUP}`, ...rows].join('\r\n'));
    return tab.page.locator('input[type=file]').setInputFiles({ name: 'rack 9.csv', mimeType: 'text/csv', buffer });
  };
  await tab.press('Machines');
  await tab.press('Import a spreadsheet');
  tab.expected = /422.*\/import\/machines/;
  await choose(row(1), row(2, '5,25401E+11'));
  await tab.sees('may be about the machine or about its BMC');
  await tab.page.getByText('Say more').click();
  await tab.page.getByLabel('What columns mean').fill('Mgmt IP=bmc.address');
  await tab.page.getByLabel('Accept the certificates').check();
  await tab.press('Read it again');
  await tab.sees('row 3:');
  await showsNoPassword(tab);
  await choose(row(1), row(2));
  for (const text of ['Password → bmc.password', `${MARKUP} → not read`, '2 to be created']) await tab.sees(text);
  tab.expected = undefined;
  await tab.isAccessible();
  await tab.press('Import…');
  await tab.sees('machine to be created');
  await showsNoPassword(tab);
  await tab.confirms('Import 2 objects', "muster machines import 'rack 9.csv' '--column=Mgmt IP=bmc.address'");
  await tab.sees('What has changed');
  await tab.press('Go to the machines');
}

export async function switchesMachines(tab: Tab) {
  const order = async (action: string) => {
    await tab.press('Power…');
    await tab.page.getByRole('radio', { name: action }).check();
  };
  for (const name of ['r9-1', 'r9-2', 'web1']) await tab.page.getByLabel(`Choose ${name}`).check();
  await order('Power on');
  await tab.page.getByLabel('machines at a time').fill('1');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Power on 2 machines', 'power action to be requested: on', 'has no BMC', '--at-once 1');
  for (const name of ['r9-1', 'r9-2']) await tab.page.getByRole('row', { name: RegExp(`${name} .* On ·`) }).waitFor();
  assert.equal(running.size, 2);
  await tab.isAccessible();

  busy.add('r9-1');
  await tab.press('r9-1');
  await order('Power off');
  await tab.press('Review…');
  await tab.confirms('Power off', 'without a shutdown', 'muster machines power off r9-1');
  await tab.press('Cancel power action…');
  await tab.confirms('Cancel the action', 'muster machines power cancel r9-1');
  await tab.sees('cancelled it');
  running.delete('r9-1');
  busy.clear();
  await tab.press('Refresh');
  await tab.page.getByRole('status', { name: 'Power' }).getByText('Off', { exact: true }).waitFor();
  await tab.isAccessible();

  await tab.press('Edit');
  const controller = tab.page.getByRole('group', { name: 'BMC', exact: true });
  await controller.getByLabel('Address', { exact: true }).fill(controllerOf('r9-4'));
  await controller.getByLabel('Password', { exact: true }).fill(BMC_PASSWORD);
  await tab.press('Review…');
  await tab.sees('Put the secret in place of');
  await showsNoPassword(tab);
  await tab.press('Close');
  await tab.press('Discard');
}

/** Reports as the agent of a machine does. */
async function report(slot: number, serial: string, disk = 'S4EV1') {
  const hardware = {
    vendor: 'Dell Inc.',
    model: MARKUP,
    serial,
    cores: 64,
    memory_gb: 512,
    disks: [{ name: 'nvme0n1', size_mb: 960_197, model: 'SAMSUNG MZQL2960HCJR', serial: `${disk}-${slot}` }],
    cards: [{ name: 'eth0', mac: mac(slot), speed_mbps: 25_000, switch: 'tor-r9', port: `Ethernet${slot}` }],
  };
  await reportHardware(mac(slot), hardware);
}

export async function acceptsMachines(tab: Tab) {
  const press = (slot: number, name: string) =>
    tab.page
      .getByRole('listitem')
      .filter({ hasText: mac(slot) })
      .getByRole('button', { name })
      .click();
  await tab.press('Discovered');
  await tab.sees('No machine waits');
  // Where another server gives out the addresses, an agent needs no lease.
  await api('PATCH', '/subnets/lab', { mode: 'proxy', discovery: true });
  await report(3, '7XK2Q53');
  await report(4, '7XK2Q54');
  await tab.sees(`Dell Inc. ${MARKUP} · 7XK2Q54`);
  await tab.sees('It waits: no rule');
  await press(3, 'Show hardware');
  await tab.sees('S4EV1-3');
  await tab.isAccessible();
  await tab.press('Close');
  await press(4, 'Ignore…');
  await tab.confirms('Ignore', `muster machines ignore ${mac(4)}`);
  await tab.sees('Ignored. It boots its own disk.');
  await press(3, 'Accept…');
  await tab.page.getByLabel('Name').fill('r9-3');
  await tab.press('Review…');
  await tab.confirms('Accept', `muster machines accept ${mac(3)} --name=r9-3`);

  // It comes back with another card and another disk.
  await report(5, '7XK2Q53', 'S4EV2');
  await press(5, 'Accept…');
  await tab.page.getByRole('radio', { name: 'It is r9-3' }).check();
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Accept', 'Any host can report any serial', '--same-as r9-3');
  await api('PATCH', '/subnets/lab', { mode: 'full', discovery: false });
  await tab.go('/console/machines/r9-3?tab=hardware');
  await tab.page.getByRole('row', { name: /Disk removed S4EV1-3/ }).waitFor();
  await tab.isAccessible();
}

export async function installsByPower(tab: Tab) {
  await addBmc('r9-3');
  await api('PATCH', '/machines/r9-3', { params: { 'install-disk': { size: 'largest' } } });
  await tab.press('Install…');
  await tab.page.getByRole('radio', { name: /lab-install/ }).check();
  await tab.sees('r9-3: The disk nvme0n1, 960.1 GB');
  await tab.page.getByLabel('Boot it from the network through its BMC').check();
  await tab.isAccessible();
  await tab.press('Install…');
  await tab.page.getByText('Show the diff').click();
  await tab.confirms('Install', 'power action to be requested: netboot', '--bootenv lab-install --power');
  await tab.sees('It has not yet asked a node what to boot.');
  await tab.sees('serial S4EV2-5');
  assert.ok(running.has('r9-3'));

  await api('PATCH', '/bootenvs/lab-install', { takes_install_disk: true });
  await api('PATCH', '/machines/r9-3', { macs: [mac(5), '02:6d:08:00:00:09'] });
  await tab.go('/console/machines/r9-3?tab=storage');
  await lab('boot 9');
  await tab.page.getByRole('row', { name: /S4EV2-5 May be partly written lab-install/ }).waitFor();
  await tab.isAccessible();

  for (const [page, text] of [
    ['objects/rules', 'There are no rules yet'],
    ['objects/expected', 'There are no expected machines yet'],
  ] as const) {
    await tab.go(`/console/${page}`);
    await tab.sees(text);
  }
}
