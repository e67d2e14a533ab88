// A person works with lists of machines: ticks them, sorts and exports them, and changes many at once.

import assert from 'node:assert/strict';
import { lease } from '../dhcp.ts';
import { PASSWORD, USER_PASSWORD, addUser, api, discovering, report, type Tab } from '../lab.ts';

let lastMac = 0;
const nextMac = () => `52:54:00:81:00:${(++lastMac).toString(16).padStart(2, '0')}`;

const addMachines = (names: string[], fields: object = {}) =>
  api(
    'POST',
    '/apply',
    names.map((name) => ({ kind: 'machine', name, macs: [nextMac()], ...fields })),
  );

/** Searches, and waits for so many machines. */
async function lists(tab: Tab, text: string, many: number) {
  await tab.go(`/console/machines?q=${encodeURIComponent(text)}`);
  await tab.sees(RegExp(`^${many} of \\d`));
}

const ticks = (tab: Tab, name: string) => tab.page.getByLabel(`Choose ${name}`, { exact: true }).check();
const ticksAll = (tab: Tab) => tab.page.getByLabel(/Choose all/).check();
const namesShown = (tab: Tab) => tab.page.getByRole('table', { name: 'Machines' }).getByRole('link').allTextContents();

async function hasNothingTicked(tab: Tab) {
  await tab.page.getByRole('region', { name: 'Chosen machines' }).waitFor({ state: 'detached' });
}

async function changesUser(tab: Tab, user: string, password: string) {
  await tab.signOut();
  await tab.signIn(user, password);
}

async function forgetsNoTickedMachine(tab: Tab) {
  const rack = [1, 2, 3, 4, 5, 6, 7].map((it) => `tick-r4-${it}`);
  await addMachines(rack, { labels: { rack: 'tick4' } });
  await addMachines(['tick-old']);
  await lists(tab, 'tick-old', 1);
  await ticks(tab, 'tick-old');
  await tab.press('Label…');
  await tab.page.getByRole('dialog').getByLabel('Labels').fill('owner=db');
  await tab.press('Review…');
  await tab.confirms('Label');
  await hasNothingTicked(tab);

  // A tick that no action has used stays, and is named.
  await ticks(tab, 'tick-old');
  await lists(tab, 'rack=tick4', 7);
  await ticksAll(tab);
  await tab.sees('8 chosen');
  await tab.press('Install…');
  await tab.page.getByRole('radio', { name: /lab-install/ }).check();
  await tab.press('Install…');
  const review = tab.page.getByRole('dialog');
  await review.getByText(/outside your filter: 1 machine,\s+tick-old/).waitFor();
  await tab.press('Show all 8');
  await review
    .locator('strong')
    .filter({ hasText: rack.join(', ') })
    .waitFor();
  await tab.isAccessible();
  await tab.confirms('Install 8 machines');
  await lists(tab, 'rack=tick4', 7);
  await hasNothingTicked(tab);
}

async function leavesNothingToTheNextUser(tab: Tab) {
  await addUser('heir', ['operator']);
  await addMachines(['heir-1', 'heir-2']);
  await lists(tab, 'heir-', 2);
  await tab.press('Columns…');
  await tab.page.getByRole('dialog').getByLabel('UUID').check();
  await tab.press('Close');
  await ticksAll(tab);
  await tab.press('Install…');
  await tab.sees('Install 2 machines');

  await changesUser(tab, 'heir', USER_PASSWORD);
  await tab.sees('Choose the machines to install in their list.');
  await lists(tab, 'heir-', 2);
  await hasNothingTicked(tab);
  const uuid = tab.page.getByRole('columnheader', { name: 'UUID' });
  assert.equal(await uuid.count(), 0);
  await changesUser(tab, 'admin', PASSWORD);
  await uuid.waitFor();
  await tab.press('Columns…');
  await tab.press('Show the usual ones');
  await tab.press('Close');
}

async function readsLongNames(tab: Tab) {
  const start = 'frankfurt-hall-2-row-14-rack-4-compute-node';
  await addMachines([`${start}-001`, `${start}-002`]);
  await lists(tab, start, 2);
  const cell = tab.page.getByRole('cell').filter({ hasText: `${start}-001` });
  for (const width of [390, 1440]) {
    await tab.page.setViewportSize({ width, height: 900 });
    await tab.isAccessible();
    const [room, name] = [await cell.boundingBox(), await cell.getByRole('link').boundingBox()];
    assert.ok(room && name);
    assert.ok(name.x + name.width <= room.x + room.width + 1, `the end of the name is cut at ${width}`);
    if (width === 1440) assert.ok(name.x >= room.x - 1, 'the name is cut beside empty space');
  }
}

async function seesTurningSignsSpelledOut(tab: Tab) {
  await api('POST', '/subnets', { name: 'turned', cidr: '10.81.1.0/24', pools: ['10.81.1.100-10.81.1.109'] });
  const address = await lease(nextMac(), { link: '10.81.1.1', hostName: '\u202eturned' });
  await addMachines(['turned-1'], { labels: { note: '\u202eturned' } });
  for (const page of [`addresses/turned?address=${address}`, 'machines?q=turned-1', 'machines/turned-1']) {
    await tab.go(`/console/${page}`);
    await tab.sees('\\u202eturned');
    assert.ok(!(await tab.page.getByRole('main').innerText()).includes('\u202e'), page);
  }
}

async function previewsAnImport(tab: Tab) {
  await tab.go('/console/import');
  const buffer = Buffer.from(`name,mac\npreviewed-1,${nextMac()}\n`);
  await tab.page.locator('input[type=file]').setInputFiles({ name: 'one.csv', mimeType: 'text/csv', buffer });
  await tab.page.getByRole('cell', { name: 'To be created' }).waitFor();
  await tab.press('Import…');
  await tab.confirms('Import');
  await tab.page.getByRole('cell', { name: 'Created', exact: true }).waitFor();
}

async function acceptsSortsAndExportsARack(tab: Tab) {
  const found = [2, 10, 1].map((slot) => ({ slot, mac: nextMac() }));
  await discovering(async () => {
    for (const { slot, mac } of found) {
      const cards = [{ name: 'eth0', mac }];
      await report(mac, { model: '=1+1', serial: `SORTED-${slot}`, memory_gb: 64 * slot, disks: [], cards });
    }
    await tab.go('/console/discovered');
    for (const { mac } of found) await ticks(tab, mac);
    await tab.isAccessible();
    await tab.press('Accept the chosen…');
    await tab.confirms('Accept 3 machines', '--name=sorted-10');
    await hasNothingTicked(tab);
  });

  await lists(tab, 'sorted-', 3);
  await tab.press('Columns…');
  for (const title of ['Model', 'Memory (GiB)']) await tab.page.getByRole('dialog').getByLabel(title).check();
  await tab.isAccessible();
  await tab.press('Close');
  await tab.press('Memory (GiB)');
  await tab.press('Memory (GiB)');
  await tab.page.waitForURL(/sort=-memory/);
  await tab.page.reload();
  await tab.page.getByRole('cell', { name: '640', exact: true }).waitFor();
  assert.deepEqual(await namesShown(tab), ['sorted-10', 'sorted-2', 'sorted-1']);
  await tab.press('Name');
  assert.deepEqual(await namesShown(tab), ['sorted-1', 'sorted-2', 'sorted-10']);
  await tab.isAccessible();

  const file = await tab.downloads('Export');
  assert.equal(file.name, 'machines.csv');
  const [head, ...rows] = file.text.trim().split('\r\n');
  assert.match(head ?? '', /^Name,State,.*,Model,Memory \(GiB\),Labels$/);
  assert.equal(rows.length, 3);
  assert.match(rows[2] ?? '', /^sorted-10,.*,'=1\+1,640,/);
}

async function givesAProfileAndDeletes(tab: Tab) {
  for (const name of ['many-old', 'many-new']) await api('POST', '/profiles', { name });
  await addMachines(['many-1', 'many-2']);
  await addMachines(['many-3'], { profiles: ['many-old'] });
  await lists(tab, 'many-', 3);
  await ticksAll(tab);
  await tab.press('Profile…');
  await tab.page.getByRole('dialog').getByRole('combobox').selectOption('many-new');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Save for 3 machines', 'muster machines patch many-3');
  await hasNothingTicked(tab);
  assert.deepEqual((await api<{ profiles: string[] }>('GET', '/machines/many-3')).profiles, ['many-new', 'many-old']);

  await api('PUT', '/machines/many-3/lock', { reason: 'it stays' });
  await ticksAll(tab);
  await tab.press('Delete…');
  await tab.isAccessible();
  await tab.confirms('Delete 2 machines', 'locked', 'muster machines delete --where');
  await tab.sees(/^1 of \d/);
  assert.deepEqual(await namesShown(tab), ['many-3']);
  await hasNothingTicked(tab);
}

async function groupsByRackAndChoosesOne(tab: Tab) {
  await addMachines(['grouped-1', 'grouped-4'], { labels: { rack: 'r10' } });
  await addMachines(['grouped-2']);
  await addMachines(['grouped-3'], { labels: { rack: 'r9' } });
  await lists(tab, 'grouped-', 4);
  await tab.page.getByLabel('Group by').selectOption('Group by rack');
  await tab.page.reload();
  await tab.sees('rack not set');
  assert.deepEqual(await namesShown(tab), ['grouped-3', 'grouped-1', 'grouped-4', 'grouped-2']);
  await ticks(tab, 'the group rack: r10');
  await tab.sees('2 chosen');
  await tab.isAccessible();
  await tab.page.getByLabel('Group by').selectOption('Group by status');
  await tab.sees('Status: Unknown (4)');
}

export const chapters = [
  groupsByRackAndChoosesOne,
  forgetsNoTickedMachine,
  leavesNothingToTheNextUser,
  readsLongNames,
  seesTurningSignsSpelledOut,
  previewsAnImport,
  acceptsSortsAndExportsARack,
  givesAProfileAndDeletes,
];
