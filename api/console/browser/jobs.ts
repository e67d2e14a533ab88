// A part of the story: a machine gets its agent, and a workflow asks, fails, and is run again.

import { MARKUP, api, enroll, uploadAgent, type Tab } from './lab.ts';

export async function runsAJob(tab: Tab) {
  const { page } = tab;
  const row = (name: string) => page.getByRole('row').filter({ hasText: name });
  const isIn = (state: string) => page.getByRole('status', { name: 'State' }).getByText(state).waitFor();
  await uploadAgent();
  await api('POST', '/tasks', { name: 'wipe', script: 'echo wiping {{ machine.name }}\n', destroys: true });
  await api('POST', '/workflows', { name: 'ask-first', steps: [{ approve: 'Sure?' }, { task: 'wipe', one: true }] });
  await tab.go('/console/objects/workflows');
  await tab.sees('ask-first');

  await tab.go('/console/machines/r9-1?tab=jobs');
  await tab.press('Enroll…');
  await tab.confirms('Make the command', 'muster machines enroll r9-1');
  const nextScript = await enroll(await page.getByRole('group', { name: 'Enroll command' }).innerText());

  await tab.go('/console/machines');
  for (const name of ['r9-1', 'r9-2']) await page.getByLabel(`Choose ${name}`).check();
  await tab.press('Run…');
  tab.expected = /409.*\/dry-run\/jobs/;
  await page.getByLabel('Task or workflow').selectOption('wipe');
  await tab.press('Review…');
  await tab.sees('r9-2: it has no agent');
  await tab.press('Close');
  await page.getByLabel('Task or workflow').selectOption('ask-first');
  await tab.press('Review…');
  await tab.sees('echo wiping r9-1');
  tab.expected = undefined;
  await tab.isAccessible();
  await tab.confirms('Run on 2 machines', 'This destroys data', 'muster run ask-first r9-1 r9-2');

  await row('r9-2').getByRole('button', { name: 'Approve…' }).click();
  await tab.confirms('Approve', 'muster jobs approve 1 r9-2');
  await tab.press('Approve all…');
  await tab.confirms('Approve', 'on r9-1', 'muster jobs approve 1');
  const first = await nextScript();
  await row('r9-1').getByRole('link', { name: 'Running' }).click();
  await first.prints(`${MARKUP}\n`);
  await tab.sees(MARKUP);
  await first.ends(`${MARKUP}\nthe disk is busy\n`, 'exit code 1');
  await tab.sees('the disk is busy');
  await tab.isAccessible();
  await tab.press('Close');
  await isIn('Paused');
  await row('r9-1').getByRole('button', { name: 'Retry…' }).click();
  await tab.confirms('Retry', 'The step destroys data', 'muster jobs retry 1 r9-1');
  await (await nextScript()).ends('wiped\n');
  await isIn('Done');

  await tab.press('Machines');
}
