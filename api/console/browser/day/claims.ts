// Machines are offered in a pool, claimed, released and withdrawn, and each page says who holds what.

import assert from 'node:assert/strict';
import { USER_PASSWORD, addUser, agentOf, api, type Tab } from '../lab.ts';

let lastMac = 0;
const nextMac = () => `52:54:00:86:00:${(++lastMac).toString(16).padStart(2, '0')}`;
const row = (tab: Tab, name: string) => tab.page.getByRole('row').filter({ hasText: name });
const ticks = (tab: Tab, name: string) => tab.page.getByLabel(`Choose ${name}`, { exact: true }).check();
const fills = (tab: Tab, label: string, text: string) => tab.page.getByRole('dialog').getByLabel(label).fill(text);

/** Makes machines, and a pool whose release is one script. */
async function prepare(pool: string, names: string[]) {
  await api('POST', '/apply', [
    ...names.map((name) => ({ kind: 'machine', name, macs: [nextMac()] })),
    { kind: 'task', name: `clean-${pool}`, script: 'echo clean\n' },
    { kind: 'workflow', name: `give-back-${pool}`, steps: [{ task: `clean-${pool}` }] },
    { kind: 'pool', name: pool, release_workflow: `give-back-${pool}`, allow_unerased_disks: true },
  ]);
}

/** The same with its machines offered, and one claim of them all. */
async function prepareClaim(pool: string, names: string[]) {
  await prepare(pool, names);
  await api('POST', '/pooled/offer', { pool, machines: names });
  await api('POST', '/claims', { pool, holder: pool, count: names.length });
}

const claimOf = async (name: string) =>
  (await api<{ claim: { phase: string; holder: string; expires_at?: string } }>('GET', `/machines/${name}`)).claim;

/** Searches, and waits for so many machines. */
async function lists(tab: Tab, text: string, many: number) {
  await tab.go(`/console/machines?q=${encodeURIComponent(text)}`);
  await tab.sees(RegExp(`^${many} of \\d`));
}

async function lendsAMachineAndGetsItBack(tab: Tab) {
  await prepare('lent', ['lent-1', 'lent-2']);
  await lists(tab, 'lent-', 2);
  await tab.page.getByLabel(/Choose all/).check();
  await tab.press('Offer…');
  await fills(tab, 'Pool', 'lent');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Offer 2 machines', 'muster machines offer lent-1 lent-2 --pool lent');
  await lists(tab, 'pool=lent is:free', 2);

  await ticks(tab, 'lent-2');
  await tab.press('Claim…');
  await fills(tab, 'Holder', 'build-42');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms(
    'Claim',
    'would get lent-2',
    'Keeps its disks',
    'muster machines claim --pool lent --holder build-42',
  );
  await lists(tab, 'holder=build-42', 1);
  await row(tab, 'lent-2').getByRole('cell', { name: 'build-42', exact: true }).waitFor();
  await tab.isAccessible();

  const nextScript = await agentOf('lent-2');
  await tab.go('/console/machines/lent-2');
  await tab.sees('Claimed by build-42');
  await tab.press('Actions');
  await tab.isAccessible();
  assert.equal(await tab.page.getByRole('button', { name: 'Withdraw…' }).count(), 0);
  await tab.press('Release…');
  await tab.confirms('Release', 'gives back lent-2', 'what is on its disk', 'muster machines release lent-2');
  await tab.sees('Being released');
  await (await nextScript()).ends('the disk is busy\n', 'exit code 1');
  await tab.sees('Release failed');
  await tab.acts('Release…');
  await tab.confirms('Release');
  await (await nextScript()).ends('clean\n');
  await tab.sees('Free in pool lent');

  await tab.acts('Withdraw…');
  await tab.confirms('Withdraw', 'muster machines withdraw lent-2');
  await lists(tab, 'pool=lent', 1);
}

async function releasesOnlyForTheHolderOfTheReview(tab: Tab) {
  await prepare('passed', ['passed-1']);
  await api('POST', '/pooled/offer', { pool: 'passed', machines: ['passed-1'] });
  await api('POST', '/claims', { pool: 'passed', holder: 'first' });
  const nextScript = await agentOf('passed-1');
  await tab.go('/console/machines/passed-1');
  await tab.acts('Release…');
  await tab.sees('gives back passed-1');

  await api('POST', '/claims/release', { holder: 'first' });
  await (await nextScript()).ends('clean\n');
  await api('POST', '/claims', { pool: 'passed', holder: 'second' });
  await tab.press('Release');
  await tab.sees('The plan has changed, so nothing was done.');
  const { phase, holder } = await claimOf('passed-1');
  assert.deepEqual([phase, holder], ['held', 'second']);
}

async function saysThatAReleaseFailsAndWhatHelps(tab: Tab) {
  await prepareClaim('dirty', ['dirty-1', 'dirty-2']);
  await agentOf('dirty-1');
  await tab.go('/console/pools?q=dirty');
  for (const name of ['dirty-1', 'dirty-2']) await ticks(tab, name);
  await tab.press('Release…');
  await tab.sees('The release of dirty-2 fails at once, and erases nothing.');
  await tab.sees('Keeps its disks: dirty-2');
  await tab.confirms('Release 2 machines', 'The workflow of the pool begins for dirty-1.', 'it has no agent');
  await tab.sees('Began the release of dirty-1; the release of dirty-2 has failed');

  await api('PATCH', '/pools/dirty', { allow_unerased_disks: false });
  await ticks(tab, 'dirty-2');
  await tab.press('Release…');
  await tab.sees('fails at once');
  assert.doesNotMatch(await tab.page.getByRole('dialog').innerText(), /begins|erases all|will be erased/);
  await tab.confirms('Release', 'to hand them on as they are');
  await tab.sees('The release of dirty-2 has failed');
  await row(tab, 'dirty-2').getByRole('button', { name: 'to hand them on' }).waitFor();

  await tab.page.setViewportSize({ width: 390, height: 900 });
  await row(tab, 'dirty-2').getByRole('button', { name: 'Release failed' }).click();
  await tab.page.getByRole('dialog').getByText('to hand them on as they are').waitFor();
  await tab.isAccessible();
  await api('POST', '/pooled/withdraw', { machines: ['dirty-2'] });
}

async function endsAClaimSoonerOnlyOnRequest(tab: Tab) {
  const review = tab.page.getByRole('dialog').last();
  await prepareClaim('endless', ['endless-1']);
  await tab.go('/console/machines/endless-1');
  await tab.acts('Extend…');
  await tab.sees('The claim has no end.');
  await tab.press('Review…');
  await tab.confirms('Extend', 'The claim never expires.', '--never');
  assert.equal((await claimOf('endless-1')).expires_at, undefined);

  await tab.acts('Extend…');
  await fills(tab, 'Hours from now', '100');
  await tab.press('Review…');
  await tab.sees('sets an end for a claim that had none');
  await tab.confirms('Extend', 'The claim expires in 100 hours. Its machines are then released and erased.');
  await tab.sees('The claim is due to expire');

  await tab.acts('Extend…');
  await tab.sees(/The claim expires in 4 days\s*, on /);
  await tab.press('Review…');
  await tab.sees('--ttl 100h');
  assert.doesNotMatch(await review.innerText(), /shortens|had none/);
  await api('POST', '/claims/extend', { pool: 'endless', holder: 'endless', never: true });
  await tab.press('Extend');
  await tab.sees('The plan has changed, so nothing was done.');
  await tab.sees('sets an end for a claim that had none');
  assert.equal((await claimOf('endless-1')).expires_at, undefined);
}

async function keepsTheUserDataOfAClaimSecret(tab: Tab) {
  const secret = "#!/bin/sh\necho 'root: !Passw0rd #x' | chpasswd\n";
  const typesIt = async (verb: string, path: string) => {
    await tab.page.getByRole('dialog').getByRole('combobox').selectOption('lab-install');
    const field = tab.page.getByRole('textbox', { name: 'User data' });
    await field.fill(secret);
    assert.equal(await field.evaluate((it) => getComputedStyle(it).getPropertyValue('-webkit-text-security')), 'disc');
    await tab.press('Review…');
    await tab.sees('--user-data-file user-data');
    assert.doesNotMatch(await tab.page.getByRole('dialog').last().innerText(), /Passw0rd/);
    const sent = tab.page.waitForRequest((it) => it.method() === 'POST' && it.url().includes(`/api/v1${path}?`));
    const [request] = await Promise.all([sent, tab.confirms(verb)]);
    assert.equal((request.postDataJSON() as { user_data: string }).user_data, secret);
    await api('DELETE', '/machines/hushed-1/install');
  };
  await prepare('hushed', ['hushed-1']);
  await api('POST', '/pooled/offer', { pool: 'hushed', machines: ['hushed-1'] });
  await tab.go('/console/machines/hushed-1');
  await tab.acts('Claim…');
  await fills(tab, 'Holder', 'hushed');
  await typesIt('Claim', '/claims');
  await tab.sees('Claimed by hushed');
  await tab.acts('Rebuild…');
  await typesIt('Rebuild', '/claims/rebuild');
}

async function claimsWithNoOtherRight(tab: Tab) {
  await prepare('shared', ['shared-1', 'shared-2', 'shared-3']);
  await api('POST', '/pooled/offer', { pool: 'shared', machines: ['shared-1', 'shared-2', 'shared-3'] });
  await api('POST', '/roles', { name: 'claimer', rules: [{ verbs: ['claim'], kinds: ['pools'], names: ['shared'] }] });
  await addUser('borrower', ['claimer']);
  await tab.signOut();
  await tab.signIn('borrower', USER_PASSWORD);
  // The first page asks for what this role may not read.
  tab.expected = /status of 40[139]/;
  await tab.go('/console/pools');
  await tab.press('Claim…');
  await fills(tab, 'Holder', 'trial');
  await fills(tab, 'How many', '2');
  await tab.press('Review…');
  await tab.confirms('Claim 2 machines', '--holder trial --count 2');
  await row(tab, 'shared-2').getByRole('cell', { name: 'borrower' }).waitFor();
  for (const width of [390, 1440]) {
    await tab.page.setViewportSize({ width, height: 900 });
    await tab.isAccessible();
  }

  await agentOf('shared-1');
  await ticks(tab, 'shared-1');
  await tab.press('Release…');
  await tab.confirms('Release', 'muster machines release shared-1');
  await row(tab, 'shared-1').getByRole('cell', { name: 'Being released' }).waitFor();
}

async function extendsAndTransfersAClaim(tab: Tab) {
  await prepare('timed', ['timed-1']);
  await api('POST', '/pooled/offer', { pool: 'timed', machines: ['timed-1'] });
  await api('POST', '/claims', { pool: 'timed', holder: 'demo' });
  await addUser('successor', ['admin']);
  await tab.go('/console/machines/timed-1');
  await tab.acts('Extend…');
  await fills(tab, 'Hours from now', '48');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.confirms('Extend', 'muster machines extend --pool timed --holder demo --ttl 48h --shorten');
  await tab.sees('The claim is due to expire');

  await tab.acts('Transfer…');
  await fills(tab, 'New user', 'successor');
  await tab.press('Review…');
  await tab.confirms('Transfer', 'muster machines transfer --holder demo --to successor');
  await tab.sees('Its user is successor');
}

async function rebuildsAClaimedMachine(tab: Tab) {
  await prepare('kept', ['kept-1']);
  await api('POST', '/pooled/offer', { pool: 'kept', machines: ['kept-1'] });
  await api('POST', '/claims', { pool: 'kept', holder: 'shop' });
  await tab.go('/console/machines/kept-1');
  await tab.acts('Rebuild…');
  await tab.page.getByRole('dialog').getByRole('combobox').selectOption('lab-install');
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.sees('The user of the claim is admin');
  await tab.confirms('Rebuild', 'erases the OS disk', 'muster machines rebuild kept-1 --pool kept --holder shop');
  await tab.page.getByRole('status', { name: 'State' }).getByText('Pending').waitFor();
  await tab.sees('Claimed by shop');
  await api('DELETE', '/machines/kept-1/install');
}

export const chapters = [
  rebuildsAClaimedMachine,
  extendsAndTransfersAClaim,
  lendsAMachineAndGetsItBack,
  releasesOnlyForTheHolderOfTheReview,
  saysThatAReleaseFailsAndWhatHelps,
  endsAClaimSoonerOnlyOnRequest,
  keepsTheUserDataOfAClaimSecret,
  claimsWithNoOtherRight,
];
