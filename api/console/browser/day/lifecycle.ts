// A machine is installed, repaired and retired, and each review says what becomes of its disk.

import assert from 'node:assert/strict';
import { agentOf, api, lab, type Tab } from '../lab.ts';

const INSTALL = { bootenv: 'lab-install' };

/** `lab install SLOT` boots the machine with this MAC. */
const add = (name: string, slot: number) => api('POST', '/machines', { name, macs: [`02:6d:08:00:00:0${slot}`] });
const isIn = (tab: Tab, state: string) =>
  tab.page.getByRole('status', { name: 'State' }).getByText(state, { exact: true }).waitFor();
const seesInPlan = (tab: Tab, line: string) =>
  tab.page.getByRole('list', { name: 'Plan' }).last().getByRole('listitem').filter({ hasText: line }).waitFor();

async function choosesAll(tab: Tab, text: string, many: number) {
  await tab.go(`/console/machines?q=${text}`);
  await tab.sees(RegExp(`^${many} of \\d`));
  await tab.page.getByLabel(/Choose all/).check();
}

async function keepsAnOsUnlessToldToReinstall(tab: Tab) {
  await add('plan-old', 2);
  await add('plan-new', 3);
  await add('plan-sick', 4);
  await api('POST', '/bulk/machines/maintenance', { select: { keys: ['plan-sick'] } });
  await api('POST', '/machines/plan-old/install', INSTALL);
  await lab('install 2');
  await api('POST', '/machines/plan-old/install?reinstall=true', INSTALL);
  await tab.go('/console/machines/plan-old');
  await isIn(tab, 'Pending');
  await api('DELETE', '/machines/plan-old/install');
  await isIn(tab, 'Installed');
  await tab.page
    .getByRole('region', { name: 'Summary' })
    .filter({ hasText: /OS\s*lab-install.*Address\s*10\.77/s })
    .waitFor();

  await choosesAll(tab, 'plan-', 3);
  await tab.press('Install…');
  await tab.page.getByRole('radio', { name: /^lab-install/ }).check();
  await seesInPlan(tab, 'New: plan-new');
  await seesInPlan(tab, 'Skipped: plan-old · It already has this OS');
  await seesInPlan(tab, 'Skipped: plan-sick · It is in maintenance');
  await tab.page.getByLabel('Reinstall the machines').check();
  await seesInPlan(tab, 'Loses its OS: plan-old');
  await tab.press('Install…');
  await tab.sees('1 machine already has an OS and will be erased.');
  assert.ok(await tab.page.getByText('phase: armed').first().isHidden());
  await tab.isAccessible();
  await tab.confirms('Install 2 machines', 'Loses its OS', 'It is in maintenance', '--reinstall');
  assert.ok(!(await api<{ install?: object }>('GET', '/machines/plan-sick')).install);
  for (const name of ['plan-old', 'plan-new']) await api('DELETE', `/machines/${name}/install`);
}

async function leavesOutAMachineInMaintenance(tab: Tab) {
  await add('repair-1', 5);
  await add('repair-2', 6);
  await api('POST', '/tasks', { name: 'repair-check', script: 'true\n' });
  const nextScript = await agentOf('repair-2');
  await tab.go('/console/machines/repair-1');
  await tab.acts('Start maintenance…');
  await tab.page.getByLabel('Reason').fill('DIMM A3');
  await tab.press('Review…');
  await tab.confirms('Start maintenance', "muster machines maintenance start repair-1 '--reason=DIMM A3'");
  await isIn(tab, 'Maintenance');
  await tab.sees('In maintenance: DIMM A3');
  await tab.isAccessible();

  await choosesAll(tab, 'repair-', 2);
  await tab.press('Run…');
  await tab.page.getByLabel('Task or workflow').selectOption('repair-check');
  await tab.press('Review…');
  await tab.confirms('Run', 'It is in maintenance', 'muster run repair-check repair-2');
  await seesInPlan(tab, 'Skipped: repair-1');
  await (await nextScript()).ends('');

  await tab.go('/console/machines/repair-1');
  await tab.acts('Label…');
  await tab.page.getByRole('dialog').getByLabel('Labels').fill('dimm=new');
  await tab.press('Review…');
  await tab.confirms('Label');
  await tab.acts('End maintenance…');
  await tab.confirms('End maintenance', 'muster machines maintenance end repair-1');
  await isIn(tab, 'Unknown');
}

async function retiresAMachineAndUndoesIt(tab: Tab) {
  await add('aged-1', 7);
  await tab.go('/console/machines/aged-1');
  await tab.acts('Retire…');
  await tab.press('Review…');
  await tab.confirms('Retire', 'muster machines retire aged-1');
  await isIn(tab, 'Retired');
  await tab.acts('Undo retirement…');
  await tab.confirms('Undo retirement', 'muster machines retire aged-1 --undo');
  await isIn(tab, 'Unknown');
}

export const chapters = [keepsAnOsUnlessToldToReinstall, leavesOutAMachineInMaintenance, retiresAMachineAndUndoesIt];
