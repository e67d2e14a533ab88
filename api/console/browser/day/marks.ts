// The MACs and serials that machines once had.

import assert from 'node:assert/strict';
import { api, type Tab } from '../lab.ts';

async function addAndDelete(name: string, mac: string) {
  await api('POST', '/machines', { name, macs: [mac] });
  await api('DELETE', `/machines/${name}`);
}

async function forgetsTheMacsOfTestMachines(tab: Tab) {
  await addAndDelete('a-test-1', '52:54:00:8a:00:01');
  await addAndDelete('a-real-1', '52:54:00:8a:00:02');
  await tab.go('/console/discovered');
  await tab.press('Former MACs and serials…');
  await tab.sees('a-test-1');
  await tab.isAccessible();

  const name = tab.page.getByLabel('Name that the machine had');
  await name.fill('a-typo-*');
  await tab.press('Review…');
  await tab.sees('No former MAC or serial matches');
  await tab.press('Close');

  await name.fill('a-test-*');
  await tab.press('Review…');
  await tab.confirms('Forget', 'MACs and serials to forget', "muster machines forget-marks 'a-test-*'");
  const { machines } = await api<{ machines: { name: string }[] }>('GET', '/marks');
  const remembered = machines.map((machine) => machine.name).filter((name) => name.startsWith('a-'));
  assert.deepEqual(remembered, ['a-real-1']);
}

export const chapters = [forgetsTheMacsOfTestMachines];
