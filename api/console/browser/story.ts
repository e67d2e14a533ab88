// An administrator takes an empty site to its first install while nodes fail, and gets a new rack. Then a viewer and an
// operator come.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Browser } from 'playwright-core';
import { runsAJob } from './jobs.ts';
import { HOME, MARKUP, PASSWORD, Tab, api, lab, step, withBrowser } from './lab.ts';
import { launch } from './launch.ts';
import { OUTAGE, liveVia } from './nodes.ts';
import { CERTIFICATE, ISSUER } from './provider.ts';
import { acceptsMachines, importsASheet, installsByPower, switchesMachines } from './rack.ts';

/** That of the simulated machine of `lab boot 1`. */
const MAC = '02:6d:08:00:00:01';
const FIRST_PAGE_BYTES_MAX = 100_000;
const VIEWER_PASSWORD = 'only looking, thanks';
const PAGES = [
  '',
  'machines',
  'machines/web1',
  'machines/web1?tab=boot',
  'machines/web1?tab=history',
  'machines/r9-1',
  'machines/r9-3?tab=hardware',
  'machines/r9-3?tab=network',
  'machines/r9-3?tab=storage',
  'discovered',
  'import',
  'setup',
  'boots',
  'jobs/1',
  'machines/r9-1?tab=jobs',
  'addresses',
  'content',
  'objects/subnets/lab',
  'access',
  'upgrade',
];

/** So it is by `ca.pem` that the browser of the story reaches each node. */
async function aBrowserWithoutTheCaIsWarned() {
  const browser = await launch([]);
  const page = await browser.newPage();
  await assert.rejects(page.goto(HOME), /ERR_CERT_AUTHORITY_INVALID/).finally(() => browser.close());
}

async function signsIn(tab: Tab) {
  await tab.page.goto(HOME);
  await tab.isAccessible();
  const bytes = await tab.page.evaluate(() => {
    const files = [...document.querySelectorAll<HTMLScriptElement & HTMLLinkElement>('script, link')].map(
      (it) => it.src || it.href,
    );
    const all = performance.getEntries() as PerformanceResourceTiming[];
    return all
      .filter((it) => it.entryType === 'navigation' || files.includes(it.name))
      .reduce((sum, it) => sum + it.encodedBodySize, 0);
  });
  console.log(`the first page has ${bytes} bytes`);
  assert.ok(bytes > 0 && bytes < FIRST_PAGE_BYTES_MAX);
  tab.expected = /401.*\/tokens/;
  await tab.page.getByLabel('User').fill('admin');
  await tab.page.getByLabel('Password').fill('wrong');
  await tab.press('Sign in');
  await tab.page.getByRole('alert').waitFor();
  await tab.signIn('admin', PASSWORD);
  tab.expected = undefined;
  await tab.page.reload();
  await tab.sees('From here to the first install');
  await tab.isAccessible();
}

async function describesTheSite(tab: Tab) {
  const fill = (name: string, text: string) => tab.page.getByLabel(name, { exact: true }).fill(text);
  await tab.press('Set up the site');
  await tab.page.getByRole('radio', { name: /10.77.0.0\/24.*No other DHCP server/ }).check();
  await tab.page.getByRole('radio', { name: 'full mode', checked: true }).waitFor();
  await tab.page.getByRole('radio', { name: 'Wait until you add them', checked: true }).waitFor();
  await fill('Name of the subnet', 'lab');
  await fill('Address pool (first-last)', '10.77.0.100-10.77.0.199');
  await tab.press('Show the site file');
  await tab.press('Apply…');
  await tab.confirms('Apply', '+ cidr: 10.77.0.0/24', '10.77.0.100-10.77.0.199', 'muster apply -f site.yaml');
  await tab.sees('muster media add image');
  await tab.press('Add a machine');
  await tab.press('YAML');
  await tab.page
    .getByRole('textbox', { name: 'The machine as YAML' })
    .fill(`{name: web1, macs: ["${MAC}"], labels: {note: "${MARKUP}"}}`);
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Create', MAC);
  await tab.sees(`note=${MARKUP}`);
}

async function uploadsAnIso(tab: Tab) {
  const folder = mkdtempSync(`${tmpdir()}/iso-`);
  mkdirSync(`${folder}/tree/images/pxeboot`, { recursive: true });
  writeFileSync(`${folder}/tree/images/pxeboot/vmlinuz`, 'kernel');
  writeFileSync(`${folder}/tree/images/pxeboot/initrd.img`, Buffer.alloc(9 << 20));
  execFileSync('xorriso', ['-as', 'mkisofs', '-r', '-V', 'Rocky-9-6-x86_64-dvd', '-o', 'rocky dvd.iso', 'tree'], {
    cwd: folder,
    stdio: 'pipe',
  });
  // The second piece is lost once. The upload goes on after the first, which a busy host may have to send again before that.
  const offsetsSinceLoss: string[] = [];
  tab.expected = /\/uploads\//;
  await tab.page.route(/\/uploads\/[0-9a-f-]{36}/, (route) => {
    const offset = route.request().headers()['upload-offset'] ?? '';
    if (offset === '0' && !offsetsSinceLoss.length) return route.continue();
    return offsetsSinceLoss.push(offset) === 1 ? route.abort() : route.continue();
  });
  await tab.press('Content');
  await tab.page.locator('input[type=file]').setInputFiles(`${folder}/rocky dvd.iso`);
  await tab.sees(/This is rocky-9 for x86_64, version 9.6/);
  assert.deepEqual(offsetsSinceLoss.slice(0, 2), ['8388608', '8388608']);
  assert.ok(!offsetsSinceLoss.includes('0'));
  tab.expected = undefined;
  await tab.press('Add the install media…');
  await tab.confirms('Add', 'muster media import');
  await tab.page.getByRole('row', { name: /rocky-9.*Ready/ }).waitFor();
}

async function ordersAnInstall(tab: Tab) {
  await lab('installer');
  await api('PATCH', '/bootenvs/lab-install', { takes_install_disk: true });
  await tab.press('Machines');
  await tab.page.keyboard.press('/');
  await tab.page.locator('#search:focus').fill('026d.0800.0001');
  await tab.page.waitForURL(/q=026d/);
  await tab.page.getByLabel('Choose web1').check();
  await tab.press('Install…');
  await tab.page.getByRole('radio', { name: /rocky-9/ }).check();
  await tab.sees(/Nobody could log in/);
  await tab.page.getByLabel('ssh_authorized_keys').waitFor();
  await tab.page.getByLabel('install-disk').fill('wwn: 0x5002538e40a1b2c3');
  await tab.isAccessible();
  await tab.press('Save 1 param…');
  await tab.confirms('Save', 'muster params set --machine web1 install-disk');
  await tab.page.getByRole('radio', { name: /lab-install/ }).check();
  await tab.sees('web1: The disk with the WWN 0x5002538e40a1b2c3');
  await tab.press('Install…');
  await tab.isAccessible();
  await tab.confirms('Install', 'muster machines install web1 --bootenv lab-install');
  await tab.sees('Waiting for the machine to be powered on');
  await lab('boot 1');
  await tab.page
    .getByRole('listitem')
    .filter({ hasText: /Kernel.*lab-install\/vmlinuz.*by n\d/s })
    .waitFor();
  await tab.press('Boot');
  await tab.sees(`${MAC} is up`);
  await tab.isAccessible();
}

async function editsATemplate(tab: Tab) {
  await tab.press('Files');
  await tab.sees('hostname web1');
  await tab.press('Open the template');
  const editor = tab.page.getByRole('textbox', { name: 'Text of the template' });
  tab.expected = /422.*\/render/;
  await editor.fill('first\n{{ machine.nmae }}');
  await tab.page.locator('.cm-lintRange-error').filter({ hasText: 'nmae' }).first().waitFor();
  await editor.fill('hello {{ machine.name }}');
  await tab.sees('hello web1');
  tab.expected = undefined;
  await tab.press('Review…');
  await tab.confirms('Save', 'muster templates patch lab-install/answers');
  await tab.press('History');
  await tab.press(/Revert to revision/);
  await tab.confirms('Revert', 'muster revert template lab-install/answers --to');
}

async function survivesItsNodes(tab: Tab) {
  await tab.go('/console/machines/web1');
  tab.expected = OUTAGE;
  for (const fault of ['kill', 'pause', 'cut']) {
    await tab.acts('Label…');
    await tab.page.getByLabel('Labels').fill(`survived=${fault}`);
    const node = await liveVia(tab);
    await lab(`${fault} ${node}`);
    await step(`the page leaves its node after a ${fault}`, async () => void (await liveVia(tab, `(?!${node})`)));
    await tab.press('Review…');
    await tab.confirms('Label', `muster machines label web1 survived=${fault}`);
    await tab.page.getByRole('link', { name: `survived=${fault}` }).waitFor();
    await lab('heal');
  }
  const last = await liveVia(tab);
  for (const node of ['n1', 'n2', 'n3'].filter((it) => it !== last)) await lab(`kill ${node}`);
  await tab.sees('The cluster has no quorum.');
  await tab.sees('survived=cut');
  assert.equal(await tab.page.getByRole('main').getByRole('button').count(), 0);
  await lab('heal');
  // The stream has gone on too: this change comes from somebody else.
  await tab.press('Machines');
  await api('PATCH', '/machines/web1/labels', { rack: 'r7' });
  await tab.sees('rack=r7');
}

/** The page polls the audit log. A node records that once in each hour of the clock, and the test may cross one. */
async function assertOneAuditReadEachHour(tab: Tab) {
  const reads = tab.page.getByRole('button', { name: /read audit/ }).locator('time');
  const times = await reads.evaluateAll((elements) => elements.map((time) => time.getAttribute('datetime')));
  const hours = times.map((time) => new Date(time ?? '').getUTCHours());
  assert.notEqual(hours.length, 0);
  assert.deepEqual(hours, [...new Set(hours)]);
}

async function cancelsAndLeaves(tab: Tab) {
  await tab.press('web1');
  await tab.press('Cancel install…');
  await tab.confirms('Cancel the install', 'muster machines cancel web1');
  await tab.page.getByRole('status', { name: 'State' }).getByText('is not known to have written').waitFor();
  await tab.press(/^10\.77\.0\.1\d\d$/);
  await tab.page.getByRole('link', { name: /: Leased, web1/ }).waitFor();
  await tab.press('Admin');
  await tab.press('Access');
  await tab.press('Add a user…');
  await tab.page.getByLabel('Name').fill('vera');
  await tab.page.getByLabel('viewer').check();
  for (const label of ['Password', 'Confirm password'])
    await tab.page.getByLabel(label, { exact: true }).fill(VIEWER_PASSWORD);
  await tab.press('Review…');
  await tab.confirms('Create', 'muster users add vera --roles viewer');
  await tab.press('Audit log');
  await tab.sees('ordered power r9-3');
  await tab.press(/created user vera/);
  await tab.isAccessible();
  await tab.press(/created user vera/);
  await api('PATCH', '/machines/web1/labels', { rack: 'r8' });
  await tab.page.getByRole('listitem').first().getByText('labels.rack').waitFor();
  await assertOneAuditReadEachHour(tab);
  const token = await tab.page.evaluate(() => sessionStorage.getItem('muster-token'));
  await tab.press('admin');
  // The page may be reading the record, or the machine that has just changed, while its token is revoked.
  tab.expected = /401.*\/(audit|search\/machines)/;
  await tab.press('Sign out');
  await tab.sees('Sign in to Muster');
  assert.equal((await fetch(`${HOME}/api/v1/whoami`, { headers: { authorization: `Bearer ${token}` } })).status, 401);
}

async function aViewerOnlyLooks(browser: Browser) {
  const tab = await Tab.open(browser, { viewport: { width: 390, height: 800 }, colorScheme: 'dark' });
  await tab.page.goto(`${HOME}/console/machines/web1`);
  await tab.signIn('vera', VIEWER_PASSWORD);
  await tab.sees('Read-only: user vera does not have the permission write on machines.');
  for (const page of PAGES) {
    await tab.go(page ? `/console/${page}` : '/');
    await tab.isAccessible();
    const buttons = tab.page.getByRole('main').locator('button:not(.chip, .sort), a.button');
    const offered = await buttons.filter({ visible: true }).allTextContents();
    assert.deepEqual(
      offered.filter((it) => !/Show|Look up|Copy|my password/.test(it)),
      [],
      page,
    );
  }
  await tab.go('/console/audit');
  await tab.sees('does not have the permission read on audit');
  await tab.close();
}

async function anOperatorSignsOn(browser: Browser) {
  const provider = {
    name: 'company',
    issuer: ISSUER,
    client_id: 'muster',
    ca: CERTIFICATE,
    groups: { ops: ['operator'] },
  };
  await api('POST', '/providers', provider);
  const tab = await Tab.open(browser);
  tab.visits = /\/authorize\?/;
  await tab.page.goto(`${HOME}/console/machines?q=web1`);
  await tab.press('Sign in with company');
  await tab.page.getByRole('button', { name: 'sso:alice' }).waitFor();
  assert.equal(tab.page.url(), `${HOME}/console/machines?q=web1`);
  await tab.page.getByLabel('Choose web1').check();
  await tab.press('Lock…');
  await tab.page.getByLabel('Reason').fill("it's mine");
  await tab.press('Review…');
  await tab.confirms('Lock', `'--reason=it'\\''s mine'`);
  await tab.sees('· locked');
  await tab.go('/console/machines/r9-2');
  await tab.sees('does not have the permission power on machines');
  assert.equal(await tab.page.getByRole('button', { name: /Power|Refresh/ }).count(), 0);
  await tab.close();
}

async function seesTheHolder(tab: Tab) {
  await api('PATCH', '/settings/cluster', { service_addresses: ['10.77.0.10/24'] });
  await tab.go('/console/');
  await tab.sees('virtual IP 10.77.0.10');
  await api('PATCH', '/settings/cluster', { service_addresses: [] });
}

await withBrowser(
  async (browser) => {
    const tab = await Tab.open(browser);
    for (const part of [
      signsIn,
      describesTheSite,
      uploadsAnIso,
      ordersAnInstall,
      editsATemplate,
      importsASheet,
      switchesMachines,
      runsAJob,
      acceptsMachines,
      installsByPower,
      seesTheHolder,
      survivesItsNodes,
      cancelsAndLeaves,
    ]) {
      await step(part.name, () => part(tab));
    }
    await tab.close();
    for (const part of [aViewerOnlyLooks, anOperatorSignsOn, aBrowserWithoutTheCaIsWarned])
      await step(part.name, () => part(browser));
  },
  [CERTIFICATE],
);
