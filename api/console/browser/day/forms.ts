// Forms, copies of what is built in, and jobs from their page with their logs and files.

import assert from 'node:assert/strict';
import type { Locator } from 'playwright-core';
import { agentOf, api, type Tab } from '../lab.ts';

const field = (place: Pick<Locator, 'getByLabel'>, label: string) => place.getByLabel(label, { exact: true });
const group = (tab: Tab, name: string) => tab.page.getByRole('group', { name, exact: true });

/** Waits for a mistake, and checks that it is told at this control or row. */
async function isWrong(tab: Tab, place: Locator, text: string) {
  const ids = (await place.getAttribute('aria-describedby')) ?? '';
  await tab.page
    .locator(`[id="${ids.split(' ')[0]}"]`)
    .getByText(text)
    .waitFor();
}

async function addContent(name: string) {
  const lacking = await api<{ content: unknown[] }>('GET', `/built-in/${name}`);
  if (lacking.content.length) await api('POST', '/apply/content', lacking);
}

async function correctsAllMistakesOfASubnet(tab: Tab) {
  await tab.go('/console/objects/subnets?new=1');
  await field(tab.page, 'Mode').waitFor();
  assert.ok(await tab.page.getByText('Match', { exact: true }).isHidden());
  assert.equal(await tab.page.locator('[data-path=cidr]').getByText('10.77.0.0/24').count(), 1);
  await field(tab.page, 'Name').fill('forms net');
  await field(tab.page, 'Network').fill('10.85.0.0/24');
  await field(tab.page, 'Routers').fill('gateway');
  await tab.press('Add a pool');
  await field(tab.page, 'First address').fill('10.85.0.100');
  await field(tab.page, 'Last address').fill('10.85.9.199');
  tab.expected = /422.*\/dry-run\/subnets/;
  await tab.press('Review…');
  await isWrong(tab, field(tab.page, 'Name'), 'is not valid');
  await isWrong(tab, field(tab.page, 'Routers'), 'is not an IPv4 address');
  await isWrong(tab, group(tab, 'Pools'), 'is not inside');
  await tab.isAccessible();
  await field(tab.page, 'Name').fill('forms-net');
  await field(tab.page, 'Routers').fill('10.85.0.1');
  await field(tab.page, 'Last address').fill('10.85.0.199');
  await tab.press('Review…');
  await tab.confirms('Create', '10.85.0.100-10.85.0.199', 'muster subnets create -f -');
}

async function makesARoleAndItsUser(tab: Tab) {
  await tab.go('/console/objects/roles?new=1');
  await field(tab.page, 'Name').fill('forms-role');
  await tab.press('Add a rule');
  await field(group(tab, 'Allows'), 'install').check();
  await field(group(tab, 'On'), 'machines').check();
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Create', 'muster roles create');

  await tab.go('/console/access');
  await tab.press('Add a user…');
  await field(tab.page, 'Name').fill('forms user');
  await field(tab.page, 'forms-role').check();
  await field(tab.page, 'Password').fill('short');
  tab.expected = /422.*\/dry-run\/users/;
  await tab.press('Review…');
  await isWrong(tab, field(tab.page, 'Name'), 'is not valid');
  await isWrong(tab, field(tab.page, 'Password'), 'at least');
  await isWrong(tab, field(tab.page, 'Confirm password'), 'differ');
  await tab.isAccessible();
  await field(tab.page, 'Name').fill('forms-user');
  for (const label of ['Password', 'Confirm password']) await field(tab.page, label).fill('long enough for it');
  await tab.press('Review…');
  await tab.confirms('Create', 'muster users add forms-user --roles forms-role');
}

async function givesAMachineAProfileThatExists(tab: Tab) {
  await api('POST', '/profiles', { name: 'forms-profile' });
  await tab.go('/console/objects/machines?new=1');
  await field(tab.page, 'Name').fill('forms-new');
  await field(tab.page, 'MAC addresses').fill('02:85:00:00:00:01');
  await field(group(tab, 'Profiles'), 'forms-profile').check();
  await tab.page.locator('datalist option[value="lab-install"]').waitFor({ state: 'attached' });
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Create', 'forms-profile');
}

async function copiesABuiltInTemplate(tab: Tab) {
  await addContent('debian-13');
  // Without a medium and params, the template may not render for the machine that its page tries.
  tab.expected = /\/render/;
  await tab.go(`/console/objects/templates/${encodeURIComponent('debian/preseed.cfg')}?tab=fields`);
  await tab.press('Copy…');
  await tab.page.getByLabel('Use it in').selectOption('debian-13');
  await field(tab.page, 'Name of the new OS').fill('forms-debian');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Create', 'muster apply -f -');
  await tab.page.getByRole('heading', { name: 'forms-debian/debian/preseed.cfg' }).waitFor();
  const { files } = await api<{ files: { template: string }[] }>('GET', '/bootenvs/forms-debian');
  assert.ok(files.some((it) => it.template === 'forms-debian/debian/preseed.cfg'));
}

async function bringsBackWhatWasDeleted(tab: Tab) {
  await api('POST', '/profiles', { name: 'forms-gone' });
  await api('DELETE', '/profiles/forms-gone');
  tab.expected = /404.*\/profiles\/forms-gone|\/render/;
  await tab.go('/console/objects/profiles/forms-gone');
  await tab.press('Bring back…');
  await tab.confirms('Bring back', 'muster undelete profile forms-gone');
  await field(tab.page, 'Name').waitFor();
}

async function ordersFromJobs(tab: Tab, run: string, machine: string) {
  await tab.go('/console/jobs');
  await tab.press('Run…');
  await tab.page.getByLabel('Task or workflow').selectOption(run);
  await tab.page.getByLabel('On these machines').fill(machine);
  await field(tab.page, machine).check();
}

async function runsATaskWithItsParam(tab: Tab) {
  await api('POST', '/machines', { name: 'forms-task', macs: ['02:85:00:00:00:02'] });
  await api('POST', '/params', { name: 'forms-rounds', schema: { type: 'integer', minimum: 1 } });
  await api('POST', '/tasks', { name: 'forms-test', script: 'echo testing\n', needs: ['forms-rounds'] });
  const nextScript = await agentOf('forms-task');
  await ordersFromJobs(tab, 'forms-test', 'forms-task');
  const rounds = tab.page.getByRole('textbox', { name: 'forms-rounds' });
  await rounds.fill('0');
  tab.expected = /422.*\/dry-run\/jobs/;
  await tab.press('Review…');
  await isWrong(tab, rounds, 'less than 1');
  await tab.isAccessible();
  await rounds.fill('3');
  await tab.press('Review…');
  await tab.confirms('Run', 'muster run forms-test forms-task --param forms-rounds=3');
  await (await nextScript()).ends('tested\n');
}

async function runsACommandAndSearchesItsLog(tab: Tab) {
  await api('POST', '/machines', { name: 'forms-exec', macs: ['02:85:00:00:00:03'] });
  const nextScript = await agentOf('forms-exec');
  await ordersFromJobs(tab, 'A command', 'forms-exec');
  await field(tab.page, 'Line for the shell').fill('dmesg | tail');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Run', "muster exec forms-exec -- 'dmesg | tail'");
  const log = `first needle\n${'some hay\n'.repeat(20_000)}second Needle\n`;
  await (await nextScript()).sendsBack(log, 'report.txt', 'all is well');
  await tab.page.getByRole('row').filter({ hasText: 'forms-exec' }).getByRole('link', { name: 'Done' }).click();
  await tab.sees('The log ends here.');
  const box = await group(tab, 'Log').boundingBox();
  assert.ok(box && box.width > 1200, 'the log does not have the width of the page');
  await tab.page.getByLabel('Search the log').fill('needle');
  await tab.sees('1 of 2');
  await tab.press('Next');
  assert.equal(await tab.page.locator('mark[aria-current=true]').innerText(), 'Needle');
  await tab.isAccessible();
  assert.equal((await tab.downloads('Download')).text, log);
  assert.equal((await tab.downloads(/^Download report\.txt/)).text, 'all is well');
}

export const chapters = [
  correctsAllMistakesOfASubnet,
  makesARoleAndItsUser,
  givesAMachineAProfileThatExists,
  copiesABuiltInTemplate,
  bringsBackWhatWasDeleted,
  runsATaskWithItsParam,
  runsACommandAndSearchesItsLog,
];
