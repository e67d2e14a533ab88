// An open page follows what its user may see and do.

import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { Tab, USER_PASSWORD, addUser, api } from '../lab.ts';
import { addMachine, addPerson, holderRules, ownerRules } from '../roles/people.ts';
import { changesThePassword } from '../roles/stories.ts';

const row = (tab: Tab, name: string) => tab.page.getByRole('row').filter({ hasText: name });
const button = (tab: Tab, name: string) => tab.page.getByRole('button', { name, exact: true });

async function listsTheMachinesOfItsClaims(_: Tab, browser: Browser) {
  const [user, machine] = ['view-holder', 'view-lent'];
  const statusOf = await addPerson(user, holderRules(user));
  await addUser('view-heir', [user]);
  await addMachine(machine, user);
  await api('POST', '/pooled/offer', { pool: user, machines: [machine] });
  const tab = await Tab.signedIn(browser, user, USER_PASSWORD);
  await tab.press('Machines');
  await tab.sees('There are no machines that you may see.');

  assert.equal(await statusOf('POST', '/claims', { pool: user, holder: user }), 200);
  await tab.page.getByLabel(`Choose ${machine}`).check();
  await button(tab, 'Install…').waitFor();
  await button(tab, 'Release…').waitFor();

  await api('POST', `/claims/transfer?override_in_use=${machine}`, { holder: user, user: 'view-heir' });
  await row(tab, machine).waitFor({ state: 'detached' });
  await tab.close();
}

async function listsTheMachinesOfItsRack(admin: Tab, browser: Browser) {
  const user = 'view-team';
  await addPerson(user, ownerRules(user));
  await addMachine('view-moved', 'view-other');
  await api('POST', '/machines/view-moved/install', { bootenv: 'lab-install' });
  const tab = await Tab.signedIn(browser, user, USER_PASSWORD);
  await tab.press('Machines');
  await tab.settled();
  let readsOfAdmin = 0;
  admin.page.on('request', (request) => void (readsOfAdmin += Number(request.url().includes('/whoami/permissions'))));

  await addMachine('view-new', user);
  await tab.page.getByLabel('Choose view-new').check();
  await button(tab, 'Install…').waitFor();

  await api('PATCH', '/machines/view-moved/labels', { rack: user });
  await row(tab, 'view-moved').getByText('Pending').waitFor();
  await tab.page.getByLabel('Choose view-moved').check();
  await button(tab, 'Cancel install…').waitFor();

  await api('PATCH', '/machines/view-moved/labels', { rack: 'view-other' });
  await row(tab, 'view-moved').waitFor({ state: 'detached' });
  await api('DELETE', '/machines/view-moved/install');
  // One read may be that of every 30 seconds.
  assert.ok(readsOfAdmin <= 1, `the administrator has read the permissions ${readsOfAdmin} times`);
  await tab.close();
}

async function keepsWhatIsTypedWhileARoleChanges(_: Tab, browser: Browser) {
  const user = 'view-typist';
  await addPerson(user, ownerRules(user));
  await addMachine('view-typed', user);
  const tab = await Tab.signedIn(browser, user, USER_PASSWORD);
  const description = tab.page.getByRole('main').getByLabel('Description').first();
  await tab.go('/console/machines/view-typed?tab=edit');
  await description.fill('half a sent');
  await tab.acts('Label…');
  await tab.page.getByRole('dialog').getByLabel('Labels').fill('use=w');

  await addMachine('view-beside', user);
  await api('PATCH', `/users/${user}`, { roles: [user, 'viewer'] });
  await tab.page.getByRole('navigation', { name: 'Pages' }).getByText('Network').waitFor();
  assert.equal(await tab.page.getByRole('dialog').getByLabel('Labels').inputValue(), 'use=w');
  await tab.press('Close');
  // The page may be reading what only a viewer may.
  tab.expected = /status of 403/;
  await api('PATCH', `/users/${user}`, { roles: [user] });
  await tab.page.getByRole('navigation', { name: 'Pages' }).getByText('Network').waitFor({ state: 'detached' });
  assert.equal(await description.inputValue(), 'half a sent');
  await tab.close();
}

async function hasNoRoleForAWhile(_: Tab, browser: Browser) {
  const user = 'view-nobody';
  await addUser(user, []);
  const tab = await Tab.signedIn(browser, user, USER_PASSWORD);
  await tab.sees('No role');
  await changesThePassword(tab, user);

  await api('PATCH', `/users/${user}`, { roles: ['viewer'] });
  await tab.press('Machines');
  await tab.settled();

  // The page learns of it when its stream is refused.
  tab.expected = /status of 403/;
  await api('PATCH', `/users/${user}`, { roles: [] });
  await tab.sees('No role');
  await tab.close();
}

export const chapters = [
  listsTheMachinesOfItsClaims,
  listsTheMachinesOfItsRack,
  keepsWhatIsTypedWhileARoleChanges,
  hasNoRoleForAWhile,
];
