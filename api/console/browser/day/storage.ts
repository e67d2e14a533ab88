// What a machine gets at its install: its files, with their secrets only on request, and its storage layout.

import assert from 'node:assert/strict';
import { api, askForScript, discovering, report, type Tab } from '../lab.ts';

const mac = (slot: number) => `02:6d:53:00:00:0${slot}`;
const SECRET = 'twelve-blue-cranes';

async function addInstaller(name: string, contents: string) {
  await api('POST', '/templates', { name, contents });
  const files = [{ path: 'answers', template: name }];
  await api('POST', '/bootenvs', { name, installs: true, kernel: 'lab-install/vmlinuz', files });
}

async function removeInstaller(name: string) {
  for (const kind of ['machines', 'bootenvs', 'templates']) await api('DELETE', `/${kind}/${name}`);
}

async function showsSecretsOnlyOnRequest(tab: Tab) {
  await api('POST', '/params', { name: 'store_key', secure: true });
  await api('POST', '/machines', { name: 'store-secret', macs: [mac(1)], params: { store_key: SECRET } });
  await addInstaller('store-secret', 'key {{ params.store_key }}');
  async function auditedReads() {
    const { items } = await api<{ items: { key: string }[] }>('GET', '/audit?kind=secret&outcome=done');
    return items.filter((it) => it.key === 'store-secret').length;
  }

  await tab.go('/console/machines/store-secret?tab=files&bootenv=store-secret');
  await tab.sees('key <secure>');
  assert.equal(await auditedReads(), 0);
  await tab.press('Show secrets');
  await tab.sees(`key ${SECRET}`);
  await tab.isAccessible();
  await tab.press('Hide secrets');
  await tab.sees('key <secure>');

  await tab.go('/console/objects/templates/store-secret');
  await tab.sees('Type the name of a machine');
  await tab.page.getByLabel('Machine', { exact: true }).fill('store-secret');
  await tab.sees('key <secure>');
  assert.equal(await auditedReads(), 1);
  await tab.press('Show secrets');
  await tab.sees(`key ${SECRET}`);
  await tab.page.getByRole('textbox', { name: 'Text of the template' }).fill('draft {{ params.store_key }}');
  await tab.sees('draft <secure>');
  await tab.press('Discard');
  await tab.sees('key <secure>');
  assert.equal(await auditedReads(), 2);
  await tab.go('/console/machines');
  await removeInstaller('store-secret');
  await api('DELETE', '/params/store_key');
}

async function tellsOfABrokenTemplateOnce(tab: Tab) {
  await api('POST', '/machines', { name: 'store-broken', macs: [mac(2)] });
  await addInstaller('store-broken', 'fine');
  await api('POST', '/machines/store-broken/install', { bootenv: 'store-broken' });
  const attemptsAfterBootWith = async (contents: string) => {
    await api('PATCH', '/templates/store-broken?force=true', { contents });
    await discovering(() => askForScript(mac(2)));
    return (await api<{ install: { attempt: number } }>('GET', '/machines/store-broken')).install.attempt;
  };

  assert.equal(await attemptsAfterBootWith('{{ machine.nmae }}'), 0);
  await tab.go('/console/machines/store-broken');
  await tab.sees('Its files cannot be rendered.');
  const causes = await tab.page.getByRole('region', { name: 'Why store-broken does not boot' }).innerText();
  assert.equal(causes.match(/files\.answers/g)?.length, 1, causes);
  await tab.sees('told to wait, for the reason above');
  assert.equal(await tab.page.getByRole('listitem').filter({ hasText: 'nmae' }).count(), 0);
  tab.expected = /422.*\/render/;
  await tab.press('See its files');
  await tab.page.getByRole('alert').filter({ hasText: 'nmae' }).waitFor();
  await tab.go('/console/objects/templates/store-broken?machine=store-broken');
  await tab.sees('Show secrets');
  assert.equal(await tab.page.locator('.notice').filter({ hasText: 'nmae' }).count(), 1);

  await tab.go('/console/machines');
  assert.equal(await attemptsAfterBootWith('mended'), 1);
  await api('DELETE', '/machines/store-broken/install');
  await removeInstaller('store-broken');
}

const layoutOf = (size: string) => [{ disks: { size: 'smallest' }, volumes: [{ mount: '/', size }] }];
const TOO_SMALL = /would be refused: .*sda has 457763 MiB, but the volumes need/;

async function addMachineWithDisks(name: string, slot: number) {
  const lacking = await api<{ content: unknown[] }>('GET', '/built-in/debian-13');
  if (lacking.content.length) await api('POST', '/apply/content', lacking);
  await discovering(async () => {
    const disks = [
      { name: 'sda', size_mb: 480_000, model: 'BOSS', serial: `${name}-a` },
      { name: 'sdb', size_mb: 960_000, model: 'PM893', serial: `${name}-b` },
    ];
    await report(mac(slot), { serial: name, disks, cards: [{ name: 'eth0', mac: mac(slot) }] });
    await api('POST', `/discovered/${mac(slot)}/accept`, { name });
  });
}

const ownLayout = async (name: string) =>
  (await api<{ params?: Record<string, unknown> }>('GET', `/machines/${name}`)).params?.['install-storage'];

async function setsAndRemovesALayout(tab: Tab) {
  await addMachineWithDisks('store-own', 3);
  await tab.go('/console/machines/store-own?tab=storage');
  await tab.press('Set a layout…');
  const field = tab.page.getByRole('textbox', { name: 'Layout' });
  await field.fill('- volumes: [');
  await tab.press('Review…');
  await tab.page.getByRole('dialog').getByRole('alert').waitFor();
  await field.fill(JSON.stringify(layoutOf('2T')));
  await tab.isAccessible();
  await tab.press('Review…');
  await tab.sees(TOO_SMALL);
  await tab.press('Close');

  // What is typed stays when somebody else changes the machine.
  await field.fill(JSON.stringify(layoutOf('30G')));
  await api('PATCH', '/machines/store-own', { params: { 'install-storage': layoutOf('10G') } });
  await tab.sees('10 GiB');
  await tab.press('Review…');
  await tab.sees('muster params set --machine store-own install-storage');
  assert.equal(await tab.page.getByText('would be refused').count(), 0);
  await tab.confirms('Save');
  await tab.page.getByRole('row', { name: /part 30 GiB ext4 \// }).waitFor();
  assert.deepEqual(await ownLayout('store-own'), layoutOf('30G'));

  await tab.page.setViewportSize({ width: 390, height: 900 });
  const table = tab.page.getByRole('group', { name: 'Storage layout' });
  await table.getByRole('cell', { name: 'BOSS' }).waitFor();
  assert.ok(await table.evaluate((it) => it.scrollWidth <= it.clientWidth), 'the table is wider than a phone');

  await tab.press('Remove the layout…');
  await tab.confirms('Remove', 'muster params unset --machine store-own install-storage');
  await tab.sees('Set a layout…');
  assert.equal(await ownLayout('store-own'), undefined);
  await tab.go('/console/machines');
  await api('DELETE', '/machines/store-own');
}

async function seesThatTheLayoutOfAProfileDoesNotFit(tab: Tab) {
  await addMachineWithDisks('store-heir', 4);
  await api('POST', '/profiles', { name: 'store-rack', params: { 'install-storage': layoutOf('30G') } });
  await api('PATCH', '/machines/store-heir', { profiles: ['store-rack'] });
  await tab.go('/console/objects/profiles/store-rack');
  await tab.page.getByRole('textbox', { name: /install-storage/ }).fill(JSON.stringify(layoutOf('2T')));
  await tab.press('Review…');
  await tab.sees(TOO_SMALL);
  await tab.confirms('Save', 'store-heir');

  await tab.go('/console/machines/store-heir?tab=storage');
  await tab.sees('The layout is set by profile store-rack.');
  await tab.press('Remove the layout for this machine…');
  await tab.confirms('Remove');
  await tab.sees('The layout is turned off by machine store-heir.');
  assert.deepEqual(await ownLayout('store-heir'), []);
  await tab.press('Follow its profiles again…');
  await tab.sees(TOO_SMALL);
  await tab.confirms('Save');
  await tab.sees('The layout is set by profile store-rack.');
  await tab.go('/console/machines');
  await api('DELETE', '/machines/store-heir');
  await api('DELETE', '/profiles/store-rack');
}

export const chapters = [
  showsSecretsOnlyOnRequest,
  tellsOfABrokenTemplateOnce,
  setsAndRemovesALayout,
  seesThatTheLayoutOfAProfileDoesNotFit,
];
