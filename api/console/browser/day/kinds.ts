// Two objects of every kind are created, listed, opened, edited and deleted. A new kind joins by its example.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import type { Fields, Kind } from '../../src/api/types.ts';
import { api, describeFailure, uploadArtifact, type Tab } from '../lab.ts';
import { PREFIX, isMap, pairs, type Pair, type Twin } from '../twins.ts';

const DESK = '10.77.0.3';
const EDITED = 'edited';

type Step = (tab: Tab, kind: Kind, twin: Twin) => Promise<void>;

const opened = (tab: Tab, key: string) => tab.page.getByRole('heading', { level: 1, name: key, exact: true }).waitFor();

/** Types a value into the form, and adds the rows that it needs. */
async function enter(tab: Tab, path: string, value: unknown) {
  const place = tab.page.locator(`[data-path="${path}"]`);
  if (isMap(value)) {
    for (const [name, part] of Object.entries(value)) await enter(tab, path ? `${path}.${name}` : name, part);
    return;
  }
  await place.waitFor({ state: 'attached' });
  for (const folded of await tab.page.locator('details:not([open])').filter({ has: place }).all())
    await folded.locator('> summary').click();
  if (Array.isArray(value) && value.some(isMap)) {
    for (const [at, row] of value.entries()) {
      await place
        .getByRole('button', { name: /^Add an? / })
        .last()
        .click();
      await enter(tab, `${path}[${at}]`, row);
    }
    return;
  }
  const text = [value].flat().join('\n');
  if (await place.locator('select').count()) await place.locator('select').selectOption(text);
  else await place.locator('input, textarea').fill(text);
}

const createsInTheForm: Step = async (tab, { one, plural, isCreated }, { key, fields }) => {
  assert.ok(isCreated, `the API has no POST for the kind ${one}; say in CREATES how one is made`);
  await tab.go(`/console/objects/${plural}`);
  await tab.press(/^Add an? /);
  await enter(tab, '', fields);
  await tab.press('Review…');
  await tab.confirms('Create', key);
  await opened(tab, key);
};

const uploadsAnIso: Step = async (tab, _, { key }) => {
  const cwd = mkdtempSync(`${tmpdir()}/iso-`);
  writeFileSync(`${cwd}/readme`, key);
  execFileSync('xorriso', ['-as', 'mkisofs', '-r', '-o', 'unknown.iso', 'readme'], { cwd, stdio: 'pipe' });
  await tab.go('/console/content');
  await tab.page.locator('input[type=file]').setInputFiles(`${cwd}/unknown.iso`);
  await tab.page.getByLabel('Name of the install media').fill(key);
  await tab.press('Add the install media…');
  await tab.confirms('Add', key);
};

const deletesOnItsPage: Step = async (tab, _, { key }) => {
  await tab.press(/^Delete( this \w+)?…$/);
  await tab.confirms('Delete', key);
};

/** The kinds that are not made in the form. */
const CREATES: Record<string, Step> = {
  // The console uploads a file only as install media.
  artifacts: (_, __, { key }) => uploadArtifact(key, key),
  media: (tab, kind, twin) => (twin.number === 1 ? createsInTheForm : uploadsAnIso)(tab, kind, twin),
  settings: (_, __, { key }) => api('PATCH', `/settings/${key}`, { description: PREFIX }),
};

/** The kinds that are not deleted on their page. */
const DELETES: Record<string, Step> = {
  async media(tab, _, { key }) {
    await tab.go('/console/content');
    await tab.press(`Remove ${key}`);
    await tab.confirms('Remove', key);
  },
  async settings(tab, _, { key }) {
    assert.equal(await tab.page.getByRole('button', { name: 'Delete' }).count(), 0);
    await api('PATCH', `/settings/${key}`, { description: null });
  },
};

/** Opens the list of a kind, and waits until it has just these keys. */
async function lists(tab: Tab, plural: string, keys: string[], search = PREFIX) {
  await tab.go(`/console/objects/${plural}?q=${search}`);
  await tab.sees(new RegExp(`^\\s*${keys.length} found\\s*$`));
  const links = tab.page.locator('[role=cell]:first-child').getByRole('link');
  for (const key of keys) await links.getByText(key, { exact: true }).waitFor();
}

async function edits(tab: Tab, key: string, description: string) {
  await tab.press(key);
  await opened(tab, key);
  const tabs = tab.page.getByRole('navigation', { name: 'Parts of this page' });
  await tabs.getByRole('link', { name: /^(Fields|Edit)$/ }).click();
  await enter(tab, 'description', description);
  await tab.press('Review…');
  await tab.confirms('Save', key);
}

/** The keys of the objects that have this in their description. */
async function described({ plural, key }: Kind, text: string) {
  const { items } = await api<{ items: Fields[] }>('GET', `/search/${plural}?where=description~${text}`);
  return items.map((item) => item[key]);
}

async function createsBoth(tab: Tab, { kind, twins }: Pair) {
  for (const twin of twins) await (CREATES[kind.plural] ?? createsInTheForm)(tab, kind, twin);
}

async function editsAndDeletesBoth(tab: Tab, { kind, twins }: Pair) {
  const keys = twins.map(({ key }) => key);
  for (const [at, twin] of twins.entries()) {
    await lists(tab, kind.plural, keys.slice(at));
    await edits(tab, twin.key, `${PREFIX}${EDITED}`);
    assert.deepEqual(await described(kind, PREFIX + EDITED), [twin.key]);
    // The page of an object may read it once more while it is deleted.
    tab.expected = /status of 404/;
    await (DELETES[kind.plural] ?? deletesOnItsPage)(tab, kind, twin);
  }
  await lists(tab, kind.plural, []);
  tab.expected = undefined;
}

async function handlesTwoObjectsOfEveryKind(tab: Tab) {
  const server = createServer((socket) => socket.destroy()).listen(0, DESK);
  await once(server, 'listening');
  const all = pairs(`${DESK}:${(server.address() as AddressInfo).port}`);
  const failures = new Map<string, string>();
  // A kind that fails may leave a form behind that asks before it is left. The other kinds go on.
  tab.page.on('dialog', (question) => void question.accept());
  for (const [work, order] of [
    [createsBoth, all],
    [editsAndDeletesBoth, all.toReversed()],
  ] as const) {
    for (const pair of order.filter(({ kind }) => !failures.has(kind.one))) {
      const { one } = pair.kind;
      await work(tab, pair).catch(async (error) => failures.set(one, await describeFailure(`the kind ${one}`, error)));
    }
  }
  // Whatever is left must not disturb other chapters.
  for (const { kind, twins } of all
    .toReversed()
    .filter(({ kind }) => failures.has(kind.one) && kind.plural !== 'settings'))
    await Promise.allSettled(twins.map(({ key }) => api('DELETE', `/${kind.plural}/${key}`)));
  server.close();
  const advice = 'If a node refuses an example twice, give that kind a line in OWN_FIELDS of browser/twins.ts.';
  assert.equal(failures.size, 0, [...failures.values(), advice].join('\n\n'));
}

async function knowsAReservationByItsAddress(tab: Tab) {
  await api('POST', '/subnets', { name: 'kinds-net', cidr: '10.203.0.0/24' });
  const reservation = (last: number) => ({ address: `10.203.0.${last}`, mac: `02:20:03:00:00:0${last}` });
  for (const last of [1, 2]) await api('POST', '/reservations', { ...reservation(last), name: 'kinds-leaf' });
  await lists(tab, 'reservations', ['10.203.0.1', '10.203.0.2'], 'kinds-leaf');
  await edits(tab, '10.203.0.2', 'The second');
  await tab.press('Search everything');
  await tab.page.getByLabel('What to find').fill('kinds-leaf');
  await tab.page.getByRole('region', { name: 'Reservations' }).getByRole('link', { name: '10.203.0.1' }).click();
  await opened(tab, '10.203.0.1');
  await enter(tab, 'name', 'kinds-spine');
  await tab.press('Review…');
  await tab.confirms('Save', 'muster reservations patch 10.203.0.1');
  await tab.press('Site');
  await tab.sees(/admin updated reservation .*10\.203\.0\.1/);

  await tab.go('/console/objects/reservations?new=1');
  await enter(tab, '', { ...reservation(3), address: '10.203.0.1' });
  tab.expected = /(409|422).*\/dry-run\/reservations/;
  await tab.press('Review…');
  await tab.page.locator('[data-path=address]').getByText('This address is taken.').waitFor();
  for (const last of [1, 2]) await api('DELETE', `/reservations/10.203.0.${last}`);
  await api('DELETE', '/subnets/kinds-net');
}

async function filtersByValuesWithSpaces(tab: Tab) {
  const names = ['kinds-m1', 'kinds-m2', 'kinds-m3'];
  for (const [at, name] of names.entries())
    await api('POST', '/machines', { name, macs: [`02:20:04:00:00:0${at}`], labels: { shelf: `s${at + 1}` } });
  await tab.go('/console/machines');
  await tab.page.getByLabel('Search machines').pressSequentially('shelf=s1, s2');
  await tab.sees('shelf is s1 or s2');
  await tab.page.getByRole('link', { name: 'kinds-m2' }).waitFor();
  assert.deepEqual(await tab.page.getByRole('link', { name: 'kinds-m' }).allInnerTexts(), names.slice(0, 2));
  for (const name of names) await api('DELETE', `/machines/${name}`);
}

async function findsDnsRecords(tab: Tab) {
  const records = [1, 2, 3, 4, 5, 50].map((last) => ({ name: `depot${last}`, type: 'A', value: `10.204.0.${last}` }));
  await api('POST', '/zones', { name: 'kinds.example.org', subnets: [], records });
  await tab.press('Search everything');
  const field = tab.page.getByLabel('What to find');
  const found = tab.page.getByRole('region', { name: 'DNS records' });
  await field.fill('depot');
  await found.getByText('There are more.').waitFor();
  await tab.isAccessible();
  await field.fill('10.204.0.5');
  await tab.sees('1 result shown');
  await found.getByRole('link', { name: 'depot5.kinds.example.org' }).waitFor();
  await field.fill('depot50.kinds.example.org');
  await field.press('Enter');
  await opened(tab, 'kinds.example.org');
  await tab.go('/console/objects');
  await api('DELETE', '/zones/kinds.example.org');
}

export const chapters = [
  knowsAReservationByItsAddress,
  handlesTwoObjectsOfEveryKind,
  filtersByValuesWithSpaces,
  findsDnsRecords,
];
