// The everyday stories, as an administrator, as a team's user and as a holder. Each does what the API allows that
// user, and is offered nothing else.

import assert from 'node:assert/strict';
import type { Browser, Locator } from 'playwright-core';
import { addBmc } from '../controllers.ts';
import { Tab, USER_PASSWORD, api } from '../lab.ts';
import { addMachine, addPerson, holderRules, ownerRules, teamRules } from '../roles/people.ts';
import { STORIES, changesThePassword, claim, createsAndRevokesAToken, type Scene } from '../roles/stories.ts';

interface Person {
  user: string;
  rules?: (user: string) => object[];
  /** The stories that the API allows. */
  does: ('claim' | keyof typeof STORIES)[];
  /** Those that may begin a change, on any page. An administrator may have any. */
  buttons?: string[];
}

const FOR_EVERYBODY = ['Columns…', 'Change my password…'];
let lastHost = 230;

const hrefsOf = (menu: Locator) =>
  menu.getByRole('link').evaluateAll((links) => links.map((link) => link.getAttribute('href') ?? ''));

/** Opens each tab of the present machine and each page of the menu. Returns the buttons that begin a change. */
async function looksAround(tab: Tab): Promise<string[]> {
  const { page } = tab;
  const menu = (name: string) => hrefsOf(page.getByRole('navigation', { name, exact: true }));
  const pages = new Set([...(await menu('Parts of this page')), ...(await menu('Pages'))]);
  const offered = new Set<string>();
  for (const path of pages) {
    await tab.go(path);
    for (const other of await menu('Section')) pages.add(other);
    const main = page.getByRole('main');
    const buttons = main
      .locator('button', { hasText: /…\s*$/ })
      .or(main.locator('a.button', { hasText: /Add|Import/ }));
    for (const text of await buttons.allTextContents()) offered.add(text.trim());
  }
  return [...offered];
}

async function findsAndOpens({ tab, machine }: Scene, address: string) {
  await tab.press('Machines');
  await tab.page.locator('#search').fill(machine);
  await tab.page.getByRole('link', { name: machine, exact: true }).waitFor();
  await tab.press('Search everything');
  await tab.page.getByLabel('What to find').fill(machine);
  await tab.press(RegExp(`^${machine}`));
  await tab.page.getByRole('region', { name: 'Summary' }).getByText(address).waitFor();
}

async function livesADay(browser: Browser, { user, rules, does, buttons }: Person) {
  const statusOf = await addPerson(user, rules?.(user));
  const machine = `${user}-1`;
  const lent = does.includes('claim') ? machine : `${user}-2`;
  for (const name of new Set([machine, lent])) await addMachine(name, user);
  await addBmc(machine);
  const address = `10.77.0.${++lastHost}`;
  await api('POST', '/reservations', { address, machine });
  await api('POST', '/pooled/offer', { pool: user, machines: [lent] });
  const tab = await Tab.signedIn(browser, user, USER_PASSWORD);
  const scene = { tab, user, machine, lent };

  async function tries(name: Person['does'][number]) {
    const { button, about, goesOn } = { claim, ...STORIES }[name];
    const { page, request } = about(scene);
    const [method, path, body] = request;
    const status = await statusOf(method, `/dry-run${path}`, body);
    assert.ok(does.includes(name) ? status < 300 : status === 403, `${name}: the API answers ${status}`);
    await tab.go(`/console/${page}`);
    const place = name === 'claim' ? tab.page.getByRole('row').filter({ hasText: user }) : tab.page;
    const offered = place.getByRole('button', { name: button, exact: true, includeHidden: true });
    if (!does.includes(name)) return assert.equal(await offered.count(), 0, `${button} is offered`);
    await offered.waitFor({ state: 'attached' });
    if (!(await offered.isVisible())) await tab.press('Actions');
    await offered.click();
    await goesOn(scene);
  }

  await tries('claim');
  if (lent !== machine) await api('POST', '/claims', { pool: user, holder: user });
  await findsAndOpens(scene, address);
  await api('DELETE', `/reservations/${address}`);
  const offered = await looksAround(tab);
  await changesThePassword(tab, user);
  await createsAndRevokesAToken(tab, user);
  for (const name of Object.keys(STORIES)) await tries(name as keyof typeof STORIES);
  const dead = offered.filter((it) => buttons && ![...FOR_EVERYBODY, ...buttons].includes(it));
  assert.deepEqual(dead, []);
  await tab.close();
}

async function worksAsAnAdministrator(_: Tab, browser: Browser) {
  const does: Person['does'] = ['claim', 'label', 'install', 'power', 'run', 'extend', 'rebuild', 'release'];
  await livesADay(browser, { user: 'roles-admin', does });
}

async function worksAsTheTeamOfTheGuide(_: Tab, browser: Browser) {
  await livesADay(browser, {
    user: 'roles-team',
    rules: teamRules,
    does: ['install'],
    buttons: ['Install…', 'Review…'],
  });
}

async function worksAsATeamThatOwnsItsRack(_: Tab, browser: Browser) {
  await livesADay(browser, {
    user: 'roles-owner',
    rules: ownerRules,
    does: ['label', 'install', 'power', 'run'],
    buttons: [
      ...[
        'Add a machine',
        'Import a spreadsheet',
        'Install…',
        'Power…',
        'Run…',
        'Label…',
        'Lock…',
        'Rename…',
        'Retire…',
      ],
      ...['Start maintenance…', 'Boot rescue…', 'Boot the discovery image…', 'Change…', 'Edit BMC…', 'Enroll…'],
      ...['Revert…', 'Review…', 'Set a layout…'],
    ],
  });
}

async function worksAsTheHolderOfTheGuide(_: Tab, browser: Browser) {
  await livesADay(browser, {
    user: 'roles-holder',
    rules: holderRules,
    does: ['claim', 'install', 'power', 'extend', 'rebuild', 'release'],
    buttons: ['Claim…', 'Extend…', 'Install…', 'Power…', 'Rebuild…', 'Release…'],
  });
}

export const chapters = [
  worksAsAnAdministrator,
  worksAsTheTeamOfTheGuide,
  worksAsATeamThatOwnsItsRack,
  worksAsTheHolderOfTheGuide,
];
