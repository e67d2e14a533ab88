// The plans for pools, claims, jobs and agents.

import { addUser, agentOf, api, uploadAgent, type Tab } from '../lab.ts';
import { REVIEWER, addMachine, describes, fills, fromMenu, fromPage, type Case } from './held.ts';

/** A machine, a task, a workflow and a pool, all of this name. */
async function addPool(name: string) {
  await addMachine(name);
  await api('POST', '/apply', [
    { kind: 'task', name: `${name}-task`, script: 'true\n' },
    { kind: 'workflow', name, steps: [{ task: `${name}-task` }] },
    { kind: 'pool', name, release_workflow: name, allow_unerased_disks: true },
  ]);
}

const offer = (name: string) =>
  addPool(name).then(() => api('POST', '/pooled/offer', { pool: name, machines: [name] }));
const claimFor = (name: string, holder = name) => api('POST', '/claims', { pool: name, holder });
const claim = (name: string) => offer(name).then(() => claimFor(name));
const giveToReviewer = (name: string) => api('POST', '/claims/transfer', { holder: name, user: REVIEWER });

/** The machines are those of the second user. */
const overriding = (open: Case['open']) => async (tab: Tab, name: string) => {
  await open(tab, name);
  await tab.page.getByLabel('Override the protection').check();
};

export const CLAIMS: Case[] = [
  {
    plan: 'change/claims.ts offer',
    prepare: addPool,
    open: fromMenu('Offer…', { Pool: 'NAME' }),
    meddle: describes('pools'),
    did: 'Offered NAME in pool NAME',
  },
  { plan: 'change/claims.ts withdraw', prepare: offer, open: fromMenu('Withdraw…'), meddle: claimFor, says: 'held' },
  {
    plan: 'change/claims.ts claim',
    prepare: offer,
    open: fromMenu('Claim…', { Holder: 'NAME' }),
    meddle: (name) => claimFor(name, `${name}-faster`),
    says: 'has too few machines',
  },
  {
    plan: 'change/claims.ts extend',
    prepare: claim,
    open: overriding(fromMenu('Extend…', { 'Hours from now': '48' })),
    meddle: (name) => api('POST', '/claims/extend', { pool: name, holder: name, ttl_secs: 720 * 3600, shorten: true }),
    did: 'The claim of NAME expires in 48 hours',
  },
  {
    plan: 'change/claims.ts transfer',
    prepare: (name) => claim(name).then(() => addUser(name, ['admin'])),
    open: overriding(fromMenu('Transfer…', { 'New user': 'NAME' })),
    meddle: giveToReviewer,
    did: 'Transferred NAME to NAME',
  },
  {
    plan: 'change/claims.ts rebuild',
    prepare: (name) => claim(name).then(() => giveToReviewer(name)),
    async open(tab, name) {
      await fromMenu('Rebuild…')(tab, name);
      await tab.page.getByRole('dialog').getByRole('combobox').selectOption('lab-install');
      await tab.press('Review…');
    },
    meddle: describes('machines'),
    did: 'Requested the rebuild of NAME',
    undo: (name) => api('DELETE', `/machines/${name}/install`),
  },
  {
    plan: 'change/claims.ts release',
    prepare: (name) => claim(name).then(() => agentOf(name)),
    open: overriding(fromMenu('Release…')),
    meddle: (name) => api('PATCH', `/tasks/${name}-task`, { script: 'echo more\n' }),
    did: 'Began the release of NAME',
  },
];

let job = 0;
const steer = (action: string) => () => api('POST', `/jobs/${job}/steer`, { action });
const ofJob = (button: string) => (tab: Tab, name: string) => fromPage(`jobs/${job}`, button)(tab, name);
const withAgent = (name: string) => addPool(name).then(() => agentOf(name));

async function startJob(name: string) {
  await withAgent(name);
  await api('PATCH', `/workflows/${name}`, { steps: [{ approve: 'Sure?' }, { approve: 'Really?' }] });
  job = (await api<{ id: number }>('POST', '/jobs', { run: name, machines: [name] })).id;
}

async function failJob(name: string) {
  const nextScript = await withAgent(name);
  job = (await api<{ id: number }>('POST', '/jobs', { run: name, machines: [name] })).id;
  await (await nextScript()).ends('', 'exit code 1');
}

async function choosesToRun(tab: Tab, name: string, run: string) {
  await fromMenu('Run…')(tab, name);
  await tab.page.getByLabel('Task or workflow').selectOption(run);
}

export const JOBS: Case[] = [
  {
    plan: 'change/jobs.ts order',
    prepare: withAgent,
    open: (tab, name) => choosesToRun(tab, name, name).then(() => tab.press('Review…')),
    meddle: (name) => api('PATCH', `/tasks/${name}-task`, { script: 'reboot\n' }),
    did: 'on NAME',
  },
  {
    plan: 'change/jobs.ts exec',
    prepare: withAgent,
    async open(tab, name) {
      await choosesToRun(tab, name, 'A command');
      await fills(tab, 'Line for the shell', 'uptime');
      await tab.press('Review…');
    },
    meddle: describes('machines'),
    did: 'on NAME',
  },
  {
    plan: 'change/jobs.ts steer',
    prepare: startJob,
    open: ofJob('Approve all…'),
    // The machine comes to another question.
    meddle: steer('approve'),
    did: 'Approved a step of job',
  },
  {
    plan: 'change/jobs.ts steer',
    prepare: startJob,
    open: ofJob('Cancel job…'),
    meddle: steer('pause'),
    did: 'Cancelled job',
  },
  {
    plan: 'change/jobs.ts steer',
    prepare: startJob,
    open: ofJob('Pause…'),
    meddle: steer('cancel'),
    says: 'has ended',
  },
  {
    plan: 'change/jobs.ts steer',
    prepare: (name) => startJob(name).then(steer('pause')),
    open: ofJob('Resume…'),
    meddle: steer('cancel'),
    says: 'has ended',
  },
  {
    plan: 'change/jobs.ts steer',
    prepare: failJob,
    open: ofJob('Retry all…'),
    meddle: steer('skip'),
    says: 'Nothing changes for job',
  },
  {
    plan: 'change/jobs.ts steer',
    prepare: failJob,
    open: ofJob('Skip all…'),
    meddle: steer('retry'),
    says: 'Nothing changes for job',
  },
  {
    plan: 'change/jobs.ts wordsFor',
    prepare: startJob,
    open: ofJob('Take out…'),
    meddle: describes('machines'),
    did: 'Took NAME out of job',
  },
  {
    plan: 'change/jobs.ts remove',
    prepare: (name) => startJob(name).then(steer('cancel')),
    open: ofJob('Delete…'),
    meddle: () => api('DELETE', `/jobs/${job}`),
    says: 'does not exist',
  },
  {
    plan: 'change/jobs.ts enroll',
    prepare: (name) => addMachine(name).then(uploadAgent),
    open: fromPage('machines/NAME?tab=jobs', 'Enroll…'),
    meddle: agentOf,
    did: 'Made the enroll command for NAME',
  },
  {
    plan: 'change/jobs.ts dismiss',
    prepare: withAgent,
    open: fromPage('machines/NAME?tab=jobs', 'Dismiss…'),
    meddle: (name) => api('DELETE', `/machines/${name}/agent`),
    did: 'Dismissed the agent of NAME',
  },
];
