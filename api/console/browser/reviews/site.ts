// The plans for discovered machines, leases and nodes.

import { lease } from '../dhcp.ts';
import { api, report, type Tab } from '../lab.ts';
import { setDraining } from './cluster.ts';
import { addMachine, describes, fills, fromPage, macOf, type Case } from './held.ts';

const appear = (name: string, mac = macOf(name)) =>
  report(mac, { serial: `SN-${name}`, cards: [{ name: 'eth0', mac }] });
const ignore = (name: string) => api('POST', `/discovered/${macOf(name)}/ignore`, {});
const forget = (name: string) => api('DELETE', `/discovered/${macOf(name)}`);
const accept = (name: string) => api('POST', `/discovered/${macOf(name)}/accept`, { name });
const newNicOf = (name: string) => macOf(name).replace(':91:', ':92:');

async function pressesInRow(tab: Tab, mac: string, button: string) {
  await tab.go('/console/discovered');
  await tab.page.getByRole('listitem').filter({ hasText: mac }).getByRole('button', { name: button }).click();
}

const forChosen = (button: string) => async (tab: Tab, name: string) => {
  await tab.go('/console/discovered');
  await tab.page.getByLabel(`Choose ${macOf(name)}`).check();
  await tab.press(button);
};

const addAndDelete = (name: string, mac: string) =>
  addMachine(name, { macs: [mac] }).then(() => api('DELETE', `/machines/${name}`));

export const DISCOVERED: Case[] = [
  {
    plan: 'pages/discovered/plans.ts accept',
    prepare: appear,
    async open(tab, name) {
      await pressesInRow(tab, macOf(name), 'Accept…');
      await fills(tab, 'Name', name);
      await tab.press('Review…');
    },
    meddle: (name) => addMachine(name, { macs: [newNicOf(name)] }),
    says: 'Machine NAME exists',
    undo: forget,
  },
  {
    plan: 'pages/discovered/plans.ts acceptAsKnown',
    prepare: (name) =>
      appear(name)
        .then(() => accept(name))
        .then(() => appear(name, newNicOf(name))),
    async open(tab, name) {
      await pressesInRow(tab, newNicOf(name), 'Accept…');
      await tab.page.getByRole('radio', { name: /with a new NIC/ }).check();
      await tab.press('Review…');
    },
    meddle: describes('machines'),
    did: 'as the known machine NAME',
  },
  {
    plan: 'pages/discovered/plans.ts ignore',
    prepare: appear,
    open: (tab, name) => pressesInRow(tab, macOf(name), 'Ignore…'),
    meddle: accept,
    says: 'is not waiting to be accepted',
  },
  {
    plan: 'pages/discovered/plans.ts forget',
    prepare: (name) => appear(name).then(() => ignore(name)),
    open: (tab, name) => pressesInRow(tab, macOf(name), 'Forget…'),
    meddle: (name) => forget(name).then(() => appear(name)),
    did: 'Forgot 52:54:00:91',
  },
  {
    plan: 'pages/discovered/plans.ts acceptAll',
    prepare: appear,
    open: forChosen('Accept the chosen…'),
    meddle: forget,
    says: 'No discovered machine has',
  },
  {
    plan: 'pages/discovered/plans.ts ignoreAll',
    prepare: appear,
    open: forChosen('Ignore the chosen…'),
    meddle: accept,
    says: 'is not waiting to be accepted',
  },
  {
    plan: 'pages/discovered/marks.ts forgetMarks',
    prepare: (name) => addAndDelete(name, macOf(name)),
    async open(tab, name) {
      await fromPage('discovered', 'Former MACs and serials…')(tab, name);
      await tab.page.getByLabel('Name that the machine had').fill(`${name}*`);
      await tab.press('Review…');
    },
    meddle: (name) => addAndDelete(`${name}-too`, newNicOf(name)),
    did: 'Forgot the former MACs and serials of NAME',
  },
];

let address = '';

const ofNode = (button: string) => async (tab: Tab) => {
  await tab.go('/console');
  await tab.page.getByRole('row', { name: /^n3/ }).getByRole('button', { name: button, exact: true }).click();
};

export const SITE: Case[] = [
  {
    plan: 'pages/addresses/Address.svelte end',
    prepare: async (name) => (address = await lease(macOf(name))),
    open: (tab, name) => fromPage(`addresses?address=${address}`, 'End the lease…')(tab, name),
    // The client is still there, and takes its address again.
    meddle: (name) => api('DELETE', `/leases/${address}`).then(() => lease(macOf(name))),
    did: 'Ended the lease of',
  },
  {
    plan: 'change/cluster.ts drain',
    open: ofNode('Drain…'),
    meddle: () => setDraining('n3', true),
    says: 'This is done already.',
  },
  {
    plan: 'change/cluster.ts endDrain',
    open: ofNode('End the drain…'),
    meddle: () => setDraining('n3', false),
    says: 'This is done already.',
  },
];
