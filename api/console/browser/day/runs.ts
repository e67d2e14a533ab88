// Jobs go without some of their machines, keep their secrets, and an agent is replaced only as it was reviewed.

import assert from 'node:assert/strict';
import { USER_PASSWORD, addUser, agentOf, api, uploadAgent, type Tab } from '../lab.ts';

let lastMac = 0;
const nextMac = () => `52:54:00:97:00:${(++lastMac).toString(16).padStart(2, '0')}`;
const addMachines = (...names: string[]) =>
  api(
    'POST',
    '/apply',
    names.map((name) => ({ kind: 'machine', name, macs: [nextMac()] })),
  );
const topDialog = (tab: Tab) => tab.page.getByRole('dialog').last();
const jobOf = (tab: Tab) => `/jobs/${/jobs\/(\d+)/.exec(tab.page.url())?.[1]}`;

async function phasesIn(job: string) {
  const { items } = await api<{ items: { machine: string; phase: string }[] }>('GET', `${job}/machines`);
  return items.map(({ machine, phase }) => `${machine} ${phase}`);
}

async function skipsAndTakesOutMachines(tab: Tab) {
  const { page } = tab;
  await addMachines('partly-1', 'partly-2', 'partly-3');
  await api('POST', '/workflows', { name: 'partly', steps: [{ approve: 'Sure?' }] });
  await tab.go('/console/machines?q=partly-');
  await tab.sees(/^3 of \d/);
  await page.getByLabel(/Choose all/).check();
  await tab.press('Run…');
  await page.getByLabel('Task or workflow').selectOption('partly');
  await api('PUT', '/machines/partly-3/lock', { reason: 'runs the database' });
  tab.expected = /409.*\/dry-run\/jobs/;
  await tab.press('Review…');
  await tab.sees('close this review and tick “Skip machines that are locked');
  assert.doesNotMatch(await topDialog(tab).innerText(), /skip_unavailable/);
  await tab.press('Close');
  await page.getByLabel('Skip machines that are locked').check();
  await tab.press('Review…');
  await tab.sees('Skipped: partly-3');
  await tab.confirms('Run on 2 machines', '--skip-unavailable');
  await tab.sees(/Started job \d+ on 2 machines; 1 skipped/);

  await page.getByRole('row').filter({ hasText: 'partly-2' }).getByRole('button', { name: 'Take out…' }).click();
  await tab.sees('The job goes on for its other machines.');
  assert.doesNotMatch(await topDialog(tab).innerText(), /Cancel/);
  await tab.confirms('Take it out', 'Take partly-2 out of job');
  await tab.sees('Took partly-2 out of job');
  assert.deepEqual(await phasesIn(jobOf(tab)), ['partly-1 asking', 'partly-2 cancelled']);
  await api('POST', `${jobOf(tab)}/steer`, { action: 'cancel' });
  await api('DELETE', '/machines/partly-3/lock');
}

async function keepsTheSecretsOfAJob(tab: Tab) {
  const secret = '!Passw0rd #x';
  const { page } = tab;
  await addMachines('joins-1');
  await agentOf('joins-1');
  await api('POST', '/apply', [
    { kind: 'param', name: 'joins-token', secure: true },
    { kind: 'task', name: 'joins', needs: ['joins-token'], script: 'true\n' },
    {
      kind: 'role',
      name: 'joins',
      rules: [
        { verbs: ['read', 'write', 'run'], kinds: ['machines'] },
        { verbs: ['read', 'use'], kinds: ['tasks'] },
      ],
    },
  ]);
  await addUser('joins', ['joins']);
  const runs = async () => {
    await tab.go('/console/machines/joins-1');
    await tab.acts('Run…');
    await page.getByLabel('Task or workflow').selectOption('joins');
    await topDialog(tab).locator('input[type=password]').fill(secret);
    await tab.press('Review…');
    await tab.sees('--param-ask joins-token');
    assert.doesNotMatch(await topDialog(tab).innerText(), /Passw0rd/);
    const sent = page.waitForRequest((it) => it.method() === 'POST' && it.url().includes('/api/v1/jobs?'));
    const [request] = await Promise.all([sent, tab.confirms('Run')]);
    assert.deepEqual((request.postDataJSON() as { params: object }).params, { 'joins-token': secret });
    await page.waitForURL(/jobs\/\d+/);
    await api('POST', `${jobOf(tab)}/steer`, { action: 'cancel' });
  };
  await runs();
  // This user cannot know which params are secure.
  await tab.signOut();
  await tab.signIn('joins', USER_PASSWORD);
  tab.expected = /status of 40[13]/;
  await runs();
}

async function enrollsOnlyAsReviewed(tab: Tab) {
  const enrolledAt = async () => (await api<{ enrolled_at?: string }>('GET', '/machines/served-1/agent')).enrolled_at;
  await addMachines('served-1');
  await tab.go('/console/machines/served-1?tab=jobs');
  await uploadAgent();
  await tab.press('Enroll…');
  await tab.sees('Its token works once');
  await agentOf('served-1');
  tab.expected = /409.*\/dry-run\/machines\/served-1\/agent/;
  await tab.press('Make the command');
  await tab.sees('The plan has changed, so nothing was done.');
  await tab.sees('An agent in its OS has enrolled on');
  await tab.press('Close');

  await tab.press('Dismiss…');
  await tab.sees('An agent in its OS has enrolled on');
  await tab.confirms('Dismiss');
  assert.ok(!(await enrolledAt()));
}

export const chapters = [skipsAndTakesOutMachines, keepsTheSecretsOfAJob, enrollsOnlyAsReviewed];
