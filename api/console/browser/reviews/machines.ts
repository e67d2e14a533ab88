// The plans for machines and their BMCs.

import assert from 'node:assert/strict';
import { BMC_PASSWORD, addBmc, busy, controllerOf } from '../controllers.ts';
import { startFlashingBmc } from '../flashing.ts';
import { HOME, PASSWORD, PATIENCE_MS, api, type Tab } from '../lab.ts';
import { addMachine, describes, fills, fromMenu, fromPage, type Case } from './held.ts';

const bulk = (action: string, name: string, more = {}) =>
  api('POST', `/bulk/machines/${action}`, { select: { keys: [name] }, ...more });
const orderInstall = (name: string) => api('POST', `/machines/${name}/install`, { bootenv: 'lab-install' });
const cancelInstall = (name: string) => api('DELETE', `/machines/${name}/install`);
const lock = (name: string, reason = 'runs the database') => api('PUT', `/machines/${name}/lock`, { reason });
const openInstall = fromPage('install?machine=NAME&bootenv=lab-install', 'Install…');

/** Unless a case says otherwise, the second user gives the machine a description. */
const ofMachine = (one: Omit<Case, 'meddle'> & Partial<Case>): Case => ({
  meddle: describes('machines'),
  ...one,
  prepare: (name) => addMachine(name).then(() => one.prepare?.(name)),
});

async function addProfileOf(name: string) {
  await api('POST', '/profiles', { name });
  await api('PATCH', `/machines/${name}`, { profiles: [name] });
}

export const MACHINES = [
  ofMachine({
    plan: 'change/machines.ts install',
    open: openInstall,
    meddle: (name) => api('PATCH', `/machines/${name}`, { params: { 'install-disk': '/dev/sdc' } }),
    did: 'Requested the install of lab-install on NAME',
    undo: cancelInstall,
  }),
  ofMachine({
    plan: 'change/machines.ts install',
    prepare: addProfileOf,
    open: openInstall,
    meddle: (name) => api('PATCH', `/profiles/${name}`, { params: { 'install-disk': '/dev/sdc' } }),
    did: 'Requested the install of lab-install on NAME',
    undo: cancelInstall,
  }),
  ofMachine({
    plan: 'change/machines.ts cancel',
    prepare: orderInstall,
    open: fromPage('machines/NAME', 'Cancel install…'),
    meddle: (name) => cancelInstall(name).then(() => orderInstall(name)),
    did: 'Cancelled the install of NAME',
  }),
  ofMachine({ plan: 'change/machines.ts label', open: fromMenu('Label…', { Labels: 'a=b' }), did: 'Labelled NAME' }),
  ofMachine({ plan: 'change/machines.ts lock', open: fromMenu('Lock…', {}), did: 'Locked NAME' }),
  ofMachine({
    plan: 'change/machines.ts unlock',
    prepare: lock,
    open: fromMenu('Unlock…'),
    meddle: (name) => api('DELETE', `/machines/${name}/lock`).then(() => lock(name, 'runs the shop')),
    did: 'Unlocked NAME',
  }),
  ofMachine({
    plan: 'change/machines.ts startMaintenance',
    open: fromMenu('Start maintenance…', {}),
    did: 'Started the maintenance of NAME',
  }),
  ofMachine({
    plan: 'change/machines.ts endMaintenance',
    prepare: (name) => bulk('maintenance', name),
    open: fromMenu('End maintenance…'),
    meddle: (name) => bulk('maintenance', name, { reason: 'another DIMM' }),
    did: 'Ended the maintenance of NAME',
  }),
  ofMachine({ plan: 'change/machines.ts retire', open: fromMenu('Retire…', {}), did: 'Retired NAME' }),
  ofMachine({
    plan: 'change/machines.ts undoRetirement',
    prepare: (name) => bulk('retire', name),
    open: fromMenu('Undo retirement…'),
    meddle: (name) => bulk('retire', name, { undo: true }),
    says: 'Nothing changes for NAME',
  }),
  ofMachine({
    plan: 'change/machines.ts remove',
    async open(tab, name) {
      await tab.go(`/console/machines?q=${name}`);
      await tab.page.getByLabel(`Choose ${name}`, { exact: true }).check();
      await tab.press('Delete…');
    },
    did: 'Deleted NAME',
  }),
  ofMachine({
    plan: 'change/machines.ts profiled',
    prepare: (name) =>
      api(
        'POST',
        '/apply',
        [name, `${name}-other`].map((name) => ({ kind: 'profile', name })),
      ),
    async open(tab, name) {
      await fromMenu('Profile…')(tab, name);
      await tab.page.getByRole('dialog').getByRole('combobox').selectOption(name);
      await tab.press('Review…');
    },
    meddle: (name) => api('PATCH', `/machines/${name}`, { profiles: [`${name}-other`] }),
    did: 'Gave the profile NAME to NAME',
    undo: async (name) =>
      assert.deepEqual((await api<{ profiles: string[] }>('GET', `/machines/${name}`)).profiles, [
        name,
        `${name}-other`,
      ]),
  }),
  ofMachine({
    plan: 'change/machines.ts setParams',
    prepare: (name) => api('POST', '/params', { name, schema: { type: 'string' } }),
    async open(tab, name) {
      await fromPage('machines/NAME?tab=params', 'Set params…')(tab, name);
      await tab.page.getByText(/\d+ more params?$/).click();
      await tab.page.getByRole('textbox', { name }).fill('mine');
      await tab.press('Save 1 param…');
    },
    meddle: (name) => api('PATCH', `/machines/${name}`, { params: { [name]: 'theirs' } }),
    did: 'Saved the params of NAME',
  }),
  ofMachine({
    plan: 'pages/machine/plans.ts boot',
    open: (tab, name) => choosesToWait(tab, name).then(() => tab.press('Review…')),
    did: 'Changed what NAME boots next',
  }),
  ofMachine({
    plan: 'pages/machine/Layout.svelte planOf',
    async prepare() {
      const lacking = await api<{ content: unknown[] }>('GET', '/built-in/rocky-9');
      if (lacking.content.length) await api('POST', '/apply/content', lacking);
    },
    open: fromPage('machines/NAME?tab=storage', 'Set a layout…', 'Review…'),
    meddle: (name) =>
      api('PATCH', `/machines/${name}`, { params: { 'install-storage': [{ volumes: [{ mount: '/' }] }] } }),
    did: 'Saved the layout of NAME',
  }),
  ofMachine({
    plan: 'pages/machine/plans.ts rename',
    open: fromMenu('Rename…', { 'New name': 'NAME-new' }),
    meddle: lock,
    says: 'is locked',
  }),
];

async function choosesToWait(tab: Tab, name: string) {
  await fromMenu('Boot rescue…')(tab, name);
  await tab.page.getByRole('radio', { name: /^Nothing/ }).check();
}

const withBmc: typeof ofMachine = (one) =>
  ofMachine({ ...one, prepare: (name) => addBmc(name).then(() => one.prepare?.(name)) });
const setsParam = (param: string, value: unknown) => (name: string) =>
  api('PATCH', `/machines/${name}`, { params: { [param]: value } });

async function uploadFirmware(name: string, body: string) {
  const authorization = `Basic ${btoa(`admin:${PASSWORD}`)}`;
  const headers = { authorization, 'content-type': 'application/octet-stream', connection: 'close' };
  const upload = await fetch(`${HOME}/api/v1/artifacts/${name}.bin`, { method: 'PUT', headers, body });
  assert.ok(upload.ok, await upload.text());
}

export const BMCS = [
  ofMachine({
    plan: 'pages/machine/plans.ts setController',
    async open(tab, name) {
      await fromPage('machines/NAME', 'Add BMC…')(tab, name);
      const fields = { Address: controllerOf(name), User: 'root', Password: BMC_PASSWORD };
      for (const [label, text] of Object.entries(fields)) await fills(tab, label, text);
      await tab.press('Review…');
    },
    did: 'Saved the BMC of NAME',
  }),
  withBmc({
    plan: 'pages/machine/plans.ts forgetController',
    open: fromPage('machines/NAME', 'Edit BMC…', 'Remove…'),
    did: 'Removed the BMC of NAME',
  }),
  withBmc({
    plan: 'pages/machine/plans.ts boot',
    async open(tab, name) {
      await choosesToWait(tab, name);
      await tab.page.getByLabel('Restart it now').check();
      await tab.press('Review…');
    },
    did: 'Changed what NAME boots next, and requested a power cycle',
  }),
  withBmc({
    plan: 'change/machines.ts power',
    async open(tab, name) {
      await fromPage('machines/NAME', 'Power…')(tab, name);
      await tab.page.getByRole('radio', { name: /^Power on/ }).check();
      await tab.press('Review…');
    },
    did: 'Requested a power-on of NAME',
  }),
  withBmc({
    plan: 'change/machines.ts cancelPower',
    prepare: (name) => (busy.add(name), bulk('power', name, { action: 'on' })),
    open: fromPage('machines/NAME', 'Cancel power action…'),
    did: 'Cancelled the power action of NAME',
  }),
  withBmc({
    plan: 'change/firmware.ts applyBios',
    prepare: setsParam('bios-settings', { Sriov: 'Enabled' }),
    open: fromPage('machines/NAME', 'Read BIOS settings', 'Apply BIOS settings…'),
    meddle: setsParam('bios-settings', { Turbo: 'Off' }),
    did: 'Requested the change of the BIOS settings of NAME',
  }),
  withBmc({
    plan: 'change/firmware.ts applyRaid',
    prepare: setsParam('raid-volumes', [{ level: 1, drives: 2 }]),
    async open(tab, name) {
      // The BMC of this lab has no RAID controller.
      const volumes = [{ controller: 'c0', name: 'os', level: 'raid1', drives: ['a', 'b'], change: 'create' }];
      await tab.page.route('**/machines/*/raid', (route) => route.fulfill({ json: { is_declared: true, volumes } }));
      await fromPage('machines/NAME', 'Read volumes', 'Apply volumes…')(tab, name);
    },
    meddle: setsParam('raid-volumes', [{ level: 0, drives: 2 }]),
    did: 'Requested the change of the RAID volumes of NAME',
  }),
  ofMachine({
    plan: 'change/firmware.ts rotatePassword',
    // Nodes change no password that other machines share.
    prepare: (name) =>
      api('PUT', `/machines/${name}/bmc`, {
        address: controllerOf(name),
        user: name,
        password: BMC_PASSWORD,
        accept_certificate: true,
      }),
    open: fromPage('machines/NAME', 'Change password…'),
    did: 'Requested a new BMC password for NAME',
  }),
  withBmc({
    plan: 'change/firmware.ts updateFirmware',
    prepare: (name) => uploadFirmware(name, 'one image'),
    async open(tab, name) {
      await fromPage('machines/NAME', 'Update firmware…')(tab, name);
      await fills(tab, 'Artifact with the image', `${name}.bin`);
      await fills(tab, 'Version that the BMC reports afterwards', '2.0');
      await tab.press('Review…');
    },
    meddle: (name) => uploadFirmware(name, 'another image'),
    did: 'Requested the update of bios of NAME',
  }),
  ofMachine({
    plan: 'change/firmware.ts confirmFlashEnded',
    async prepare(name) {
      await api('PUT', `/machines/${name}/bmc`, await startFlashingBmc());
      await uploadFirmware(name, 'an image');
      await bulk('firmware', name, { update: { artifact: `${name}.bin`, component: 'bios', version: '2.0' } });
    },
    async open(tab, name) {
      await tab.go(`/console/machines/${name}`);
      // Nodes first look at an update after ten seconds.
      await tab.page.getByRole('button', { name: 'It has ended…' }).click({ timeout: PATIENCE_MS });
    },
    did: 'Confirmed that the update of NAME has ended',
  }),
];
