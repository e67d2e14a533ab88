// The plans for objects, content, users and tokens.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { USER_PASSWORD, addUser, api, type Tab } from '../lab.ts';
import { addMachine, describes, fills, fromPage, macOf, type Case } from './held.ts';

const addProfile = (name: string) => api('POST', '/profiles', { name });
const deleteProfile = (name: string) => api('DELETE', `/profiles/${name}`);

export const OBJECTS: Case[] = [
  {
    plan: 'edit/objects.ts remove',
    prepare: addProfile,
    open: fromPage('objects/profiles/NAME', 'Delete…'),
    meddle: describes('profiles'),
    did: 'Deleted profile NAME',
  },
  {
    plan: 'edit/objects.ts revert',
    prepare: (name) => addProfile(name).then(() => api('PATCH', `/profiles/${name}`, { params: { a: 'b' } })),
    open: (tab, name) => tab.go(`/console/objects/profiles/${name}?tab=history`).then(() => tab.press(/^Revert to/)),
    meddle: describes('profiles'),
    did: 'Reverted profile NAME',
  },
  {
    plan: 'edit/objects.ts undelete',
    prepare: (name) => addProfile(name).then(() => deleteProfile(name)),
    open: fromPage('objects/profiles/NAME', 'Bring back…'),
    // It is gone again, but its last version is another one.
    meddle: (name) => api('POST', '/profiles', { name, params: { a: 'b' } }).then(() => deleteProfile(name)),
    did: 'Brought back profile NAME',
  },
  {
    plan: 'edit/objects.ts createAll',
    prepare: (name) =>
      api('POST', '/apply', [
        { kind: 'template', name, contents: 'text' },
        { kind: 'bootenv', name, kernel: 'lab-install/vmlinuz', files: [{ path: 'answers', template: name }] },
      ]),
    async open(tab, name) {
      await fromPage('objects/templates/NAME?tab=fields', 'Copy…')(tab, name);
      await tab.page.getByLabel('Use it in').selectOption(name);
      await tab.press('Review…');
    },
    meddle: (name) => api('POST', '/bootenvs', { name: `my-${name}`, kernel: 'lab-install/vmlinuz' }),
    says: 'exists already. Choose another name.',
    undo: (name) => Promise.all([name, `my-${name}`].map((one) => api('DELETE', `/bootenvs/${one}`))),
  },
  {
    plan: 'pages/sheet/plan.ts importSheet',
    prepare: addMachine,
    async open(tab, name) {
      await tab.go('/console/import');
      const buffer = Buffer.from(`name,mac,rack\n${name},${macOf(name)},r1\n`);
      await tab.page.locator('input[type=file]').setInputFiles({ name: 'one.csv', mimeType: 'text/csv', buffer });
      await tab.press('Import…');
    },
    meddle: (name) => api('PATCH', `/machines/${name}`, { labels: { rack: 'r2' } }),
    did: 'Imported 1 object from one.csv',
  },
  {
    plan: 'pages/setup/plan.ts applySiteFile',
    async open(tab, name) {
      const suggested = { name, cidr: '10.91.0.0/24', mode: 'proxy', pool: '10.91.0.100-10.91.0.199' };
      const networks = [{ interface: 'eth1', asks_about_unknown: false, dhcp_servers: ['10.91.0.1'], suggested }];
      await tab.page.route('**/setup/networks', (route) => route.fulfill({ json: { node: 'n1', networks } }));
      await fromPage('setup', 'Show the site file', 'Apply…')(tab, name);
    },
    meddle: (name) => api('POST', '/subnets', { name, cidr: '10.91.0.0/24', pools: ['10.91.0.10-10.91.0.19'] }),
    did: 'Applied the site file',
    async undo(name) {
      await api('DELETE', `/subnets/${name}`);
      await api('PATCH', '/settings/cluster', { unknown_bootenv: 'hold' });
    },
  },
  {
    plan: 'edit/objects.ts save',
    prepare: addProfile,
    async open(tab, name) {
      await fromPage('objects/profiles/NAME')(tab, name);
      await tab.page.getByLabel('Description').fill('mine');
      await tab.press('Review…');
    },
    meddle: describes('profiles'),
    says: 'Somebody else has changed this in the meantime',
  },
];

async function typesPassword(tab: Tab) {
  for (const label of ['Password', 'Confirm password']) await fills(tab, label, `not ${USER_PASSWORD}`);
  await tab.press('Review…');
}

const addViewer = (name: string) => addUser(name, ['viewer']);
const promote = (name: string) => api('PATCH', `/users/${name}`, { roles: ['admin'] });

export const ACCESS: Case[] = [
  {
    plan: 'pages/access/Users.svelte creating',
    async open(tab, name) {
      await fromPage('access', 'Add a user…')(tab, name);
      await fills(tab, 'Name', name);
      await typesPassword(tab);
    },
    meddle: addViewer,
    says: 'exists already; change that one instead of creating it',
  },
  {
    plan: 'pages/access/Users.svelte settingPassword',
    prepare: addViewer,
    open: (tab, name) => fromPage('access', 'Set password of NAME')(tab, name).then(() => typesPassword(tab)),
    meddle: promote,
    did: 'Changed the password of NAME',
  },
  {
    plan: 'pages/access/Tokens.svelte review',
    prepare: addViewer,
    async open(tab, name) {
      await fromPage('access?tab=tokens', 'Create a token…')(tab, name);
      await tab.page.getByRole('dialog').getByRole('combobox').selectOption(name);
      await fills(tab, 'What it is for', name);
      await tab.press('Review…');
    },
    meddle: promote,
    did: 'Created a token for NAME',
  },
  {
    plan: 'pages/access/Tokens.svelte revoke',
    prepare: (name) => addViewer(name).then(() => api('POST', `/users/${name}/tokens`, { name, ttl_secs: 600 })),
    open: fromPage('access?tab=tokens', 'Revoke NAME'),
    meddle: (name) => api('DELETE', `/users/${name}/tokens`),
    says: 'No token has this id',
  },
];

async function uploadsAnIso(tab: Tab, name: string) {
  const cwd = mkdtempSync(`${tmpdir()}/iso-`);
  mkdirSync(`${cwd}/tree`);
  writeFileSync(`${cwd}/tree/${name}`, name);
  execFileSync('xorriso', ['-as', 'mkisofs', '-r', '-o', `${name}.iso`, 'tree'], { cwd, stdio: 'pipe' });
  await tab.go('/console/content');
  await tab.page.locator('input[type=file]').setInputFiles(`${cwd}/${name}.iso`);
  await tab.page.getByLabel('Name of the install media').fill(name);
}

const addMedium = (name: string) => api('POST', '/media', { name, files: { vmlinuz: 'lab-install/vmlinuz' } });
const deleteMedium = (name: string) => api('DELETE', `/media/${name}`);

async function deleteUpload(name: string) {
  const { items } = await api<{ items: { path: string }[] }>('GET', '/artifacts');
  const upload = items.find(({ path }) => path.endsWith(`/${name}.iso`));
  await api('DELETE', `/artifacts/${upload?.path}`);
}

export const CONTENT: Case[] = [
  {
    plan: 'pages/content/plans.ts installContent',
    open: fromPage('content', 'Add alma-10', 'Add without media…'),
    meddle: async () => api('POST', '/apply/content', await api('GET', '/built-in/alma-10')),
    says: 'Nothing changes for alma-10',
    undo: () => api('DELETE', '/content/alma-10'),
  },
  {
    plan: 'pages/content/plans.ts removeMedium',
    prepare: addMedium,
    open: fromPage('content', 'Remove NAME'),
    meddle: describes('media'),
    did: 'Removed the install media NAME',
  },
  {
    plan: 'pages/content/plans.ts addMedium',
    prepare: addMedium,
    open: (tab, name) => uploadsAnIso(tab, name).then(() => tab.press('Add the install media…')),
    meddle: describes('media'),
    did: 'Replaced the install media NAME',
    undo: (name) => deleteMedium(name).then(() => deleteUpload(name)),
  },
  {
    plan: 'pages/content/plans.ts discardFiles',
    open: (tab, name) => uploadsAnIso(tab, name).then(() => tab.press('Discard')),
    meddle: deleteUpload,
    says: 'does not exist',
  },
];
