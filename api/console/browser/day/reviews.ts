// Every action does what its review has shown, or nothing. The console then says what has happened, in its own words.

import assert from 'node:assert/strict';
import { api, discovering, lab, type Tab } from '../lab.ts';
import { CLAIMS, JOBS } from '../reviews/claims.ts';
import { addMachine, checkAll, confirmation, describes, fills, newName, reviewOf } from '../reviews/held.ts';
import { BMCS, MACHINES } from '../reviews/machines.ts';
import { ACCESS, CONTENT, OBJECTS } from '../reviews/objects.ts';
import { DISCOVERED, SITE } from '../reviews/site.ts';

const OUTDATED = 'The plan has changed, so nothing was done.';
const FOR_PROGRAMS = /NAME|with force|apply or put|override_in_use|unchanged_since|give_up|reinstall=/;

const holdsThePlansForMachines = (tab: Tab) => checkAll(tab, MACHINES);
const holdsThePlansForBmcs = (tab: Tab) => checkAll(tab, BMCS);
const holdsThePlansForObjects = (tab: Tab) => checkAll(tab, [...ACCESS, ...CONTENT, ...OBJECTS]);
const holdsThePlansForClaimsAndJobs = (tab: Tab) => checkAll(tab, [...CLAIMS, ...JOBS]);
const holdsThePlansForDiscovery = (tab: Tab) => discovering(() => checkAll(tab, DISCOVERED));
const holdsThePlansForLeasesAndNodes = (tab: Tab) => checkAll(tab, SITE);

const stored = (name: string) => api<{ install?: object; labels?: object }>('GET', `/machines/${name}`);

/** Adds machines, and ticks them in their list. */
async function choosesNew(tab: Tab, many: number, prepare?: (names: string[]) => Promise<unknown>) {
  const names = Array.from({ length: many }, newName);
  for (const name of names) await addMachine(name, { labels: { 'rv-group': names[0] } });
  await prepare?.(names);
  await tab.go(`/console/machines?q=rv-group=${names[0]}`);
  await tab.sees(RegExp(`^${many} of \\d`));
  await tab.page.getByLabel(/Choose all/).check();
  return names;
}

/** Of five machines, the first two are locked, and the third is in maintenance. */
async function lockAndSpare(names: string[]) {
  for (const name of names.slice(0, 2)) await api('PUT', `/machines/${name}/lock`, { reason: '' });
  await api('POST', '/bulk/machines/maintenance', { select: { keys: names.slice(2, 3) } });
}

/** Lets the second user come between the last dry run and the write. */
const meddlesBefore = (tab: Tab, write: string, meddle: () => Promise<unknown>) =>
  tab.page.route(`**/api/v1/${write}?*`, (route) => meddle().then(() => route.continue()), { times: 1 });

async function labels(tab: Tab) {
  await tab.press('Label…');
  await fills(tab, 'Labels', 'rack=r9');
  await tab.press('Review…');
}

async function refusesAWriteThatAChangeHasOvertaken(tab: Tab) {
  const name = newName();
  tab.expected = /409.*\/profiles\//;
  await api('POST', '/profiles', { name });
  await tab.go(`/console/objects/profiles/${name}`);
  await tab.press('Delete…');
  await meddlesBefore(tab, `profiles/${name}`, () => describes('profiles')(name));
  await tab.press('Delete');
  await tab.sees(OUTDATED);
  await tab.sees(`Profile ${name} has changed in the meantime.`);
  await reviewOf(tab).getByText('needed by a colleague').waitFor();
  await api('GET', `/profiles/${name}`);
  assert.doesNotMatch(await reviewOf(tab).innerText(), FOR_PROGRAMS);
  await tab.isAccessible();
  await tab.press('Close');

  const [first = '', second = ''] = await choosesNew(tab, 2);
  await labels(tab);
  await meddlesBefore(tab, 'bulk/machines/label', () => describes('machines')(second));
  await tab.press('Label 2 machines');
  await tab.sees(`Labelled ${first}; 1 refused.`);
  await tab.sees(`Machine ${second} has changed in the meantime`);
  assert.deepEqual((await stored(second)).labels, { 'rv-group': first });
}

async function doesNotEraseAnOsThatCameAfterTheReview(tab: Tab) {
  const name = newName();
  await addMachine(name, { macs: ['02:6d:08:00:00:5b'] });
  await tab.go(`/console/install?machine=${name}&bootenv=lab-install`);
  await tab.press('Install…');
  await reviewOf(tab).getByText('New:').waitFor();
  await api('POST', `/machines/${name}/install`, { bootenv: 'lab-install' });
  await lab('install 91');
  const finished = (await stored(name)).install;
  await confirmation(tab).click();
  await tab.sees(OUTDATED);
  await tab.sees('1 machine already has an OS and will be erased.');
  // As the second half of a double click.
  await confirmation(tab).dispatchEvent('click', { detail: 2 });
  await confirmation(tab).click({ trial: true });
  assert.deepEqual((await stored(name)).install, finished);
}

async function countsOnlyWhatWasDone(tab: Tab) {
  const [locked, alsoLocked, , ...free] = await choosesNew(tab, 5, lockAndSpare);
  await tab.press('Install…');
  await tab.page.getByRole('radio', { name: /^lab-install/ }).check();
  const erased = tab.page.getByRole('list', { name: 'Erased disks' });
  await erased.getByText(free[0] ?? '').waitFor();
  assert.deepEqual((await erased.innerText()).match(/rv-\d+/g), free);
  await tab.sees(`Machine ${locked} is locked`);
  await tab.sees(`The same for ${alsoLocked}`);
  assert.doesNotMatch(await tab.page.getByRole('main').innerText(), FOR_PROGRAMS);
  await tab.press('Install…');
  await tab.confirms('Install 2 machines');
  await tab.sees('Requested the install of lab-install on 2 machines; 1 skipped; 2 refused');
  for (const name of free) await api('DELETE', `/machines/${name}/install`);

  await choosesNew(tab, 5, lockAndSpare);
  await tab.press('Delete…');
  await tab.confirms('Delete 2 machines');
  await tab.sees('Deleted 2 machines; 1 skipped; 2 refused');
}

async function advisesOnlyItsOwnControls(tab: Tab) {
  const name = newName();
  tab.expected = /422.*\/dry-run\//;
  const files = [{ path: 'answers', template: name }];
  await api('POST', '/apply', [
    { kind: 'template', name, contents: `{{ params['${name}'] }}` },
    { kind: 'bootenv', name, kernel: 'lab-install/vmlinuz', files },
    { kind: 'bootenv', name: `${name}-install`, kernel: 'lab-install/vmlinuz', files, installs: true },
  ]);
  await addMachine(name);
  await tab.go(`/console/install?machine=${name}&bootenv=${name}-install`);
  await tab.sees('could not boot bootenv');
  await tab.sees('Nothing, because no machine would be installed.');
  assert.doesNotMatch(await tab.page.getByRole('main').innerText(), FOR_PROGRAMS);

  await api('PATCH', `/machines/${name}`, { params: { [name]: 'set' } });
  await api('PATCH', `/machines/${name}`, { bootenv: name });
  await api('PATCH', `/templates/${name}`, { contents: 'fine' });
  await api('PATCH', `/machines/${name}`, { params: { [name]: null } });
  await tab.go(`/console/objects/templates/${name}?tab=history`);
  await tab.press(/^Revert to/);
  await reviewOf(tab).getByText('would no longer render').waitFor();
  assert.doesNotMatch(await reviewOf(tab).innerText(), FOR_PROGRAMS);
  await tab.page.getByLabel('Do it although machines could not boot').check();
  await tab.confirms('Revert', '--force');
  await api('DELETE', `/machines/${name}`);
  for (const bootenv of [name, `${name}-install`]) await api('DELETE', `/bootenvs/${bootenv}`);
}

export const chapters = [
  holdsThePlansForMachines,
  holdsThePlansForBmcs,
  holdsThePlansForObjects,
  holdsThePlansForClaimsAndJobs,
  holdsThePlansForDiscovery,
  holdsThePlansForLeasesAndNodes,
  refusesAWriteThatAChangeHasOvertaken,
  doesNotEraseAnOsThatCameAfterTheReview,
  countsOnlyWhatWasDone,
  advisesOnlyItsOwnControls,
];
