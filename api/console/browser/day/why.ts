// Machines that do not boot say why, a machine in a job says so, and one gets its controller and boots rescue.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { BMC_PASSWORD, controllerOf, running } from '../controllers.ts';
import { discover, lease } from '../dhcp.ts';
import { agentOf, api, type Tab } from '../lab.ts';
import { CERTIFICATE } from '../provider.ts';

const mac = (slot: number) => `52:54:00:84:00:0${slot}`;
const add = (name: string, slot: number, fields = {}) =>
  api('POST', '/machines', { name, macs: [mac(slot)], ...fields });
const isIn = (tab: Tab, state: string) => tab.page.getByRole('status', { name: 'State' }).getByText(state).waitFor();
const row = (tab: Tab, name: string) => tab.page.getByRole('row').filter({ hasText: name });

async function readsWhy(tab: Tab, name: string, reason: string) {
  await tab.go(`/console/machines/${name}`);
  await tab.page
    .getByRole('region', { name: `Why ${name} does not boot` })
    .getByText(reason)
    .first()
    .waitFor();
  assert.equal(await tab.page.getByText('Waiting for the machine to be powered on').count(), 0);
  await tab.isAccessible();
}

async function learnsWhyMachinesGetNoAddress(tab: Tab) {
  await api('POST', '/subnets', { name: 'why-full', cidr: '10.84.1.0/24', pools: ['10.84.1.100-10.84.1.100'] });
  await lease(mac(0), { link: '10.84.1.1' });
  const cases = [
    { name: 'why-full-pool', slot: 1, link: '10.84.1.1', reason: 'address is free for this client' },
    { name: 'why-no-subnet', slot: 2, link: '10.84.2.1', reason: "subnet contains the client's network" },
  ];
  for (const { name, slot, link, reason } of cases) {
    await add(name, slot);
    await api('POST', `/machines/${name}/install`, { bootenv: 'lab-install' });
    await discover(mac(slot), { link, pxe: true });
    await readsWhy(tab, name, reason);
  }
  await tab.press('Boot');
  await tab.sees('Next boot');
  const files = tab.page.getByText('lab-install/vmlinuz');
  await files.waitFor({ state: 'attached' });
  assert.ok(await files.isHidden());
  await tab.page.getByText('Kernel and arguments').click();
  await files.waitFor();
  await tab.go('/console/boots?q=why-');
  for (const { name, reason } of cases) await row(tab, name).getByText(reason).waitFor();
  await tab.isAccessible();

  await api('PATCH', '/subnets/why-full', { pools: ['10.84.1.100-10.84.1.101'] });
  await lease(mac(1), { link: '10.84.1.1', pxe: true });
  await row(tab, 'why-full-pool').getByText('It got no address').waitFor({ state: 'detached' });
  for (const { name } of cases) await api('DELETE', `/machines/${name}/install`);
}

async function learnsWhyMachinesAreHeld(tab: Tab) {
  await api('POST', '/bootenvs', { name: 'why-bare', kernel: 'why/missing' });
  await add('why-lacking', 3, { bootenv: 'why-bare' });
  await readsWhy(tab, 'why-lacking', 'why-bare is not available');
  // Its page is still open.
  tab.expected = /status of 404/;
  await api('DELETE', '/machines/why-lacking');
  await api('DELETE', '/bootenvs/why-bare');

  await add('why-held', 4, { bootenv: 'hold' });
  await readsWhy(tab, 'why-held', 'it waits until you choose');
  await isIn(tab, 'Waiting');
  await tab.press('Choose what it boots…');
  await tab.press('Review…');
  await tab.confirms('Save', 'muster machines boot why-held --bootenv local');
  await isIn(tab, 'Unknown');
}

async function followsAMachineThroughAJob(tab: Tab) {
  await add('why-busy', 5);
  const nextScript = await agentOf('why-busy');
  await api('POST', '/tasks', { name: 'why-check', script: 'true\n' });
  await tab.go('/console/machines?q=why-busy');
  const { id } = await api<{ id: number }>('POST', '/jobs', { run: 'why-check', machines: ['why-busy'] });
  await row(tab, 'why-busy').getByText('Working').waitFor();
  await (await nextScript()).ends('', 'the fan stands still');
  await row(tab, 'why-busy').getByText('Stuck').waitFor();

  await tab.go('/console/machines/why-busy');
  await tab.page.reload();
  await isIn(tab, `failed in job ${id}`);
  await tab.sees('fan stands still');
  await tab.isAccessible();
  await api('POST', `/jobs/${id}/steer`, { action: 'cancel' });
  await isIn(tab, 'no install is on record');
}

async function namesAControllerAndBootsRescue(tab: Tab) {
  await add('why-sick', 6);
  await tab.go('/console/machines/why-sick');
  await tab.press('Add BMC…');
  const dialog = tab.page.getByRole('dialog');
  await dialog.getByLabel('Address').fill(controllerOf('why-sick'));
  await dialog.getByLabel('User').fill('root');
  await dialog.getByLabel('Password').fill(BMC_PASSWORD);
  await tab.press('Review…');
  await tab.confirms('Save and try', 'muster machines bmc set why-sick');
  await tab.sees(new X509Certificate(CERTIFICATE).fingerprint256);
  await tab.isAccessible();
  await tab.press('Accept the certificate…');
  await tab.sees('Put the secret in place of');
  assert.ok(!(await tab.page.locator('body').innerText()).includes(BMC_PASSWORD));
  await tab.confirms('Accept', '--certificate');
  await dialog.waitFor({ state: 'detached' });
  await tab.page.getByRole('status', { name: 'Power' }).getByText('Off', { exact: true }).waitFor();

  await api('POST', '/bootenvs', { name: 'rescue', kernel: 'lab-install/vmlinuz' });
  await tab.acts('Boot rescue…');
  await dialog.getByRole('radio', { name: 'rescue', checked: true }).waitFor();
  await dialog.getByLabel('Restart it now').check();
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Save and restart', 'muster machines boot why-sick --bootenv rescue', 'without a shutdown');
  await tab.page.getByRole('status', { name: 'Power' }).getByText('On', { exact: true }).waitFor();
  assert.ok(running.has('why-sick'));
  await tab.acts('Leave rescue…');
  await tab.press('Review…');
  await tab.confirms('Save', 'muster machines boot why-sick --bootenv local');
  await tab.press('Actions');
  await tab.page.getByRole('button', { name: 'Boot rescue…' }).waitFor();
  await api('DELETE', '/bootenvs/rescue');
}

export const chapters = [
  learnsWhyMachinesGetNoAddress,
  learnsWhyMachinesAreHeld,
  followsAMachineThroughAJob,
  namesAControllerAndBootsRescue,
];
