// The one search, the tables of leases, DNS names and objects, and the menu.

import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { MARKUP, PASSWORD, Tab, api, discovering, report } from '../lab.ts';

const MACHINE_MAC = '02:6d:82:00:00:01';
const PRINTER_MAC = '02:6d:82:00:0a:bc';
const NEVER = 2 ** 32 - 1;

async function describesASite() {
  await api('POST', '/subnets', { name: 'cellar', cidr: '10.82.0.0/24', pools: ['10.82.0.9-10.82.0.99'] });
  await discovering(async () => {
    const cards = [{ name: 'eth0', mac: MACHINE_MAC }];
    await report(MACHINE_MAC, { vendor: 'Acme', model: 'Burrow 82', serial: 'SN82X1', cards });
    await api('POST', `/discovered/${MACHINE_MAC}/accept`, { name: 'sought' });
  });
  await api('PATCH', '/machines/sought', { description: `Under the stairs ${MARKUP}` });
  await api('POST', '/profiles', { name: 'sought-quiet', description: 'Slows the fans' });
  await api('POST', '/profiles', { name: 'sought-loud' });
  const leases = [
    { address: '10.82.0.9', mac: MACHINE_MAC, hostname: 'pony', until_secs: NEVER },
    { address: '10.82.0.10', mac: PRINTER_MAC, hostname: 'inkwell', until_secs: NEVER },
  ];
  await api('POST', '/import/leases', { leases });
  const records = [{ name: 'www', type: 'A', value: '10.82.0.5' }];
  await api('POST', '/zones', { name: 'cellar.example.org', subnets: ['cellar'], records });
}

/** Waits until the first cells of the rows have these texts. */
async function seesRows(tab: Tab, ...names: string[]) {
  await tab.page.waitForFunction((wanted) => {
    const cells = [...document.querySelectorAll('[role=row] [role=cell]:first-child')];
    return !document.querySelector('[aria-busy]') && cells.map((it) => it.textContent?.trim()).join() === wanted;
  }, names.join());
}

async function findsAnything(tab: Tab) {
  await tab.press('Search everything');
  const dialog = tab.page.getByRole('dialog', { name: 'Search' });
  const cases = [
    ['sought', 'Machines', 'sought'],
    ['026D.8200.0001', 'Machines', 'sought'],
    ['10.82.0.9', 'Machines', 'sought'],
    ['pony', 'Machines', 'sought'],
    ['sn82x1', 'Machines', 'sought'],
    ['acme burrow', 'Machines', 'sought'],
    ['cellar', 'Machines', 'sought'],
    ['10.82.0.0/24', 'Subnets', 'cellar'],
    ['2:6d:82:0:a:bc', 'Leases', 'inkwell'],
    ['inkwell', 'Leases', '10.82.0.10'],
    ['10.82.0.77', 'Addresses', 'no lease in cellar'],
    ['slows fans', 'Profiles', 'sought-quiet'],
    ['upgrade', 'Pages', 'Upgrade'],
    ['the stairs', 'Machines', MARKUP],
  ] as const;
  for (const [text, group, shown] of cases) {
    await dialog.getByRole('textbox').fill(text);
    await dialog.getByRole('region', { name: group, exact: true }).getByText(shown).first().waitFor();
  }
  await tab.isAccessible();
  await dialog.getByRole('textbox').fill('("[\\ no such thing');
  await tab.sees('Nothing was found.');
  await tab.page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'detached' });
  await tab.page.keyboard.press('Control+k');
  await dialog.getByRole('textbox').fill('SN82X1');
  await tab.page.keyboard.press('Enter');
  await tab.page.getByRole('heading', { level: 1, name: 'sought' }).waitFor();
}

async function filtersMachines(tab: Tab) {
  for (const text of ['pony', 'SN82X1', 'model=Burrow*', '10.82.0.0/24', 'subnet=cellar', 'stairs']) {
    await tab.go('/console/machines?q=no-such-machine');
    await tab.sees('No machine fits');
    await tab.page.getByLabel('Search machines').fill(text);
    await tab.page.getByRole('link', { name: 'sought', exact: true }).waitFor();
  }
}

async function readsLeasesAndNames(tab: Tab) {
  await tab.press('Network');
  await tab.press('Leases');
  await tab.page.getByLabel('Search leases').fill('10.82.0.0/24');
  await seesRows(tab, '10.82.0.9', '10.82.0.10');
  await tab.press('Host name');
  await seesRows(tab, '10.82.0.10', '10.82.0.9');
  await tab.isAccessible();
  assert.match((await tab.downloads('Export')).text, /10\.82\.0\.10,inkwell.*\r\n10\.82\.0\.9,pony/);
  await tab.press('DNS names');
  await tab.page.getByLabel('Zone', { exact: true }).selectOption('cellar.example.org');
  await tab.sees('www.cellar.example.org');
  await tab.page.getByLabel('Search names').fill('10.82.0.10');
  await seesRows(tab, 'inkwell.cellar.example.org');
  await tab.isAccessible();
}

async function sortsObjects(tab: Tab) {
  await tab.press('Admin');
  await tab.press('All objects');
  await tab.isAccessible();
  await tab.press('Profiles');
  await tab.page.getByLabel('Search profiles').fill('sought');
  await seesRows(tab, 'sought-loud', 'sought-quiet');
  await tab.press('Description');
  await seesRows(tab, 'sought-quiet', 'sought-loud');
  await tab.isAccessible();
  await tab.press('Columns…');
  await tab.page.getByRole('dialog').getByLabel('Description').uncheck();
  await tab.press('Close');
  const file = (await tab.downloads('Export')).text;
  assert.ok(file.includes('sought-quiet') && !file.includes('Slows the fans'), file);
}

async function usesTheMenuOfAPhone(_: Tab, browser: Browser) {
  const phone = await Tab.signedIn(browser, 'admin', PASSWORD, { viewport: { width: 390, height: 800 } });
  const header = await phone.page.getByRole('banner').boundingBox();
  assert.ok(header && header.height < 50, 'the menu takes one row');
  const ways = [
    ['Jobs', 'Tasks'],
    ['Network', 'Zones'],
    ['Network', 'Leases'],
    ['Admin', 'Upgrade'],
  ] as const;
  for (const [section, page] of ways) {
    await phone.press('Menu');
    await phone.press(section);
    await phone.page.getByRole('navigation', { name: 'Section' }).getByRole('link', { name: page }).click();
    await phone.page.getByRole('heading', { level: 1, name: page }).waitFor();
    await phone.isAccessible();
  }
  await phone.press('Menu');
  await phone.isAccessible();
  await phone.press('Search everything');
  await phone.page.getByLabel('What to find').fill('cellar');
  await phone.sees('Enter opens the first');
  await phone.isAccessible();
  await phone.close();
}

export const chapters = [
  describesASite,
  findsAnything,
  filtersMachines,
  readsLeasesAndNames,
  sortsObjects,
  usesTheMenuOfAPhone,
];
