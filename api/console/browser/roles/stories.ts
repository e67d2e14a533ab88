// What everybody does every day. A story is the same for all users.

import assert from 'node:assert/strict';
import { HOME, api, type Tab } from '../lab.ts';
import { WORKFLOW } from './people.ts';

export interface Scene {
  tab: Tab;
  /** The name of the user, and of its pool. */
  user: string;
  machine: string;
  /** A claimed machine, which is another one if the user may not claim. */
  lent: string;
}

export interface Story {
  /** What begins it. */
  button: string;
  /** Its page, and its request, by which the API says whether the user may do it. */
  about: (scene: Scene) => { page: string; request: [method: string, path: string, body: object] };
  goesOn: (scene: Scene) => Promise<void>;
}

const fills = (tab: Tab, label: string, text: string) =>
  tab.page.getByRole('dialog').getByLabel(label, { exact: true }).fill(text);
const isIn = (tab: Tab, state: string) => tab.page.getByRole('status', { name: 'State' }).getByText(state).waitFor();

async function reviews(tab: Tab, verb: string) {
  await tab.press('Review…');
  await tab.confirms(verb);
}

export const claim: Story = {
  button: 'Claim…',
  about: ({ user }) => ({ page: 'pools', request: ['POST', '/claims', { pool: user, holder: user }] }),
  async goesOn({ tab, user }) {
    await fills(tab, 'Holder', user);
    await reviews(tab, 'Claim');
  },
};

const label: Story = {
  button: 'Label…',
  about: ({ machine }) => ({
    page: `machines/${machine}`,
    request: ['PATCH', `/machines/${machine}/labels`, { use: 'web' }],
  }),
  async goesOn({ tab }) {
    await fills(tab, 'Labels', 'use=web');
    await reviews(tab, 'Label');
    await tab.sees('use=web');
  },
};

const install: Story = {
  button: 'Install…',
  about: ({ machine }) => ({
    page: `machines/${machine}`,
    request: ['POST', `/machines/${machine}/install`, { bootenv: 'lab-install' }],
  }),
  async goesOn({ tab }) {
    await tab.page.getByRole('radio', { name: /^lab-install/ }).check();
    await tab.press('Install…');
    await tab.confirms('Install');
    await isIn(tab, 'Pending');
    await tab.press('Cancel install…');
    await tab.confirms('Cancel the install');
  },
};

const power: Story = {
  button: 'Power…',
  about: ({ machine }) => ({
    page: `machines/${machine}`,
    request: ['POST', `/machines/${machine}/power`, { action: 'on' }],
  }),
  async goesOn({ tab }) {
    await tab.page.getByRole('radio', { name: 'Power on' }).check();
    await reviews(tab, 'Power on');
    await tab.page.getByRole('status', { name: 'Power' }).getByText('On', { exact: true }).waitFor();
  },
};

const run: Story = {
  button: 'Run…',
  about: ({ machine }) => ({
    page: `machines/${machine}`,
    request: ['POST', '/jobs', { run: WORKFLOW, machines: [machine] }],
  }),
  async goesOn({ tab }) {
    await tab.page.getByLabel('Task or workflow').selectOption(WORKFLOW);
    await reviews(tab, 'Run');
    await tab.press('Cancel job…');
    await tab.confirms('Cancel the job');
    await isIn(tab, 'Cancelled');
  },
};

const extend: Story = {
  button: 'Extend…',
  about: ({ user, lent }) => ({
    page: `machines/${lent}`,
    request: ['POST', '/claims/extend', { pool: user, holder: user, ttl_secs: 7200, shorten: true }],
  }),
  async goesOn({ tab }) {
    await tab.page.getByLabel('Never expire').uncheck();
    await fills(tab, 'Hours from now', '48');
    await reviews(tab, 'Extend');
    await tab.sees('The claim is due to expire');
  },
};

const rebuild: Story = {
  button: 'Rebuild…',
  about: ({ user, lent }) => ({
    page: `machines/${lent}`,
    request: ['POST', '/claims/rebuild', { pool: user, holder: user, machines: [lent], bootenv: 'lab-install' }],
  }),
  async goesOn({ tab, lent }) {
    await tab.page.getByRole('dialog').getByRole('combobox').selectOption('lab-install');
    await reviews(tab, 'Rebuild');
    await isIn(tab, 'Pending');
    await api('DELETE', `/machines/${lent}/install`);
  },
};

const release: Story = {
  button: 'Release…',
  about: ({ lent }) => ({ page: `machines/${lent}`, request: ['POST', '/claims/release', { machines: [lent] }] }),
  async goesOn({ tab, lent }) {
    // For a holder, the machine of this page is then gone.
    tab.expected = /status of 404/;
    await tab.confirms('Release');
    await tab.go(`/console/pools?q=${lent}`);
    await tab.page.getByRole('row', { name: RegExp(`${lent}.*Being released`) }).waitFor();
  },
};

/** Those that follow the claim, in their order. */
export const STORIES = { label, install, power, run, extend, rebuild, release };

export async function changesThePassword(tab: Tab, user: string) {
  const password = 'another one of many';
  await tab.press(user);
  await tab.press('Your password and tokens');
  await tab.press('Change my password…');
  for (const field of ['Password', 'Confirm password']) await fills(tab, field, password);
  await reviews(tab, 'Set the password');
  const headers = { authorization: `Basic ${btoa(`${user}:${password}`)}`, connection: 'close' };
  assert.equal((await fetch(`${HOME}/api/v1/whoami`, { headers })).status, 200);
}

export async function createsAndRevokesAToken(tab: Tab, user: string) {
  const shown = tab.page.getByRole('group', { name: 'The new token' });
  await tab.go('/console/access?tab=tokens');
  await tab.press('Create a token…');
  await fills(tab, 'What it is for', `for-${user}`);
  await reviews(tab, 'Create');
  await shown.waitFor();
  await tab.press(`Revoke for-${user}`);
  await tab.confirms('Revoke');
  await shown.waitFor({ state: 'detached' });
}
