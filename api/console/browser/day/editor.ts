// The editor stores what was typed, shows no secret, and loses nobody's work.

import assert from 'node:assert/strict';
import type { Locator } from 'playwright-core';
import { HOME, USER_PASSWORD, addUser, api, type Tab } from '../lab.ts';

const ODD = ['!Passw0rd', 'Passw0rd #x', '&x Passw0rd', 'a: Passw0rd', '#Passw0rd', ' Passw0rd '];
const LINES = '#cloud-config\nruncmd:\n  - echo Passw0rd\n';

const field = (tab: Tab, label: string) => tab.page.getByLabel(label, { exact: true });
const at = (tab: Tab, path: string) => tab.page.locator(`[data-path="${path}"]`);
const control = (tab: Tab, path: string) => at(tab, path).locator('input, textarea').first();

const isMasked = (place: Locator) =>
  place.evaluate(
    (it) => getComputedStyle(it).getPropertyValue('-webkit-text-security') === 'disc' || it.matches('[type=password]'),
  );

/** Also looks into the editor of YAML. */
const showsNoSecret = async (tab: Tab) => assert.equal(await tab.page.getByText('Passw0rd').count(), 0);

async function secretsOf(path: string) {
  const { items } = await api<{ items: { name: string; value: unknown }[] }>('GET', path);
  return Object.fromEntries(items.map(({ name, value }) => [name, value]));
}

async function addParam(tab: Tab, name: string) {
  await field(tab, 'Param to add').fill(name);
  await tab.press('Add a param');
  return control(tab, `params.${name}`);
}

async function saves(tab: Tab, verb = 'Save', button = 'Review…') {
  await tab.press(button);
  await tab.page.getByRole('dialog').getByRole('button', { name: verb, exact: true, disabled: false }).waitFor();
  await showsNoSecret(tab);
  await tab.confirms(verb);
}

/** Creates objects, and deletes them afterwards, because params show in the forms of other parts. */
async function withObjects(
  tab: Tab,
  objects: [string, { name: string; [field: string]: unknown }][],
  work: () => Promise<void>,
) {
  for (const [plural, object] of objects) await api('POST', `/${plural}`, object);
  try {
    await work();
  } finally {
    tab.expected = /status of 404/;
    for (const [plural, { name }] of objects.toReversed()) await api('DELETE', `/${plural}/${name}`);
  }
}

async function storesSecretsAsTyped(tab: Tab) {
  const typed = Object.fromEntries(ODD.map((text, number) => [`editor-pw${number}`, text]));
  const login = { type: 'object', properties: { user: { type: 'string' }, password: { type: 'string' } } };
  const params = [
    ...Object.keys(typed).map((name) => ({ name, secure: true })),
    { name: 'editor-text', secure: true, schema: { type: 'string' } },
    { name: 'editor-login', secure: true, schema: login },
  ];
  const objects = params.map((it): [string, typeof it] => ['params', it]);
  await withObjects(tab, [...objects, ['profiles', { name: 'editor-secrets' }]], async () => {
    await tab.go('/console/objects/profiles/editor-secrets');
    await tab.page.locator('datalist option[value="editor-pw0"]').waitFor({ state: 'attached' });
    for (const [name, text] of Object.entries(typed)) await (await addParam(tab, name)).fill(text);
    await (await addParam(tab, 'user-data')).fill(LINES);
    await (await addParam(tab, 'editor-login')).waitFor();
    await control(tab, 'params.editor-login.user').fill('ana');
    await control(tab, 'params.editor-login.password').fill('#Passw0rd');
    // Pasted lines turn a password field into a larger one.
    await (
      await addParam(tab, 'editor-text')
    ).evaluate((it, lines) => {
      const clipboardData = new DataTransfer();
      clipboardData.setData('text/plain', lines);
      it.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }));
    }, LINES);
    await tab.page.locator('textarea:focus').pressSequentially('more');
    for (const name of ['editor-pw0', 'user-data', 'editor-text', 'editor-login.password'])
      assert.ok(await isMasked(control(tab, `params.${name}`)), name);
    await at(tab, 'params.editor-pw0').getByRole('button', { name: 'Show what is typed' }).click();
    assert.ok(!(await isMasked(control(tab, 'params.editor-pw0'))));
    await tab.isAccessible();

    await tab.press('YAML');
    await tab.sees('editor-pw5: <secure>');
    await showsNoSecret(tab);
    await saves(tab);
    const stored = {
      ...typed,
      'user-data': LINES,
      'editor-text': `${LINES}more`,
      'editor-login': { user: 'ana', password: '#Passw0rd' },
    };
    assert.deepEqual(await secretsOf('/profile-secrets/editor-secrets'), stored);

    await tab.sees('editor-pw5: <secure>');
    await tab.press('Form');
    const first = control(tab, 'params.editor-pw0');
    assert.deepEqual([await first.inputValue(), await first.getAttribute('placeholder')], ['', 'unchanged']);
    await first.click();
    await first.pressSequentially('new Passw0rd');
    await saves(tab);
    assert.deepEqual(await secretsOf('/profile-secrets/editor-secrets'), { ...stored, 'editor-pw0': 'new Passw0rd' });

    await tab.press('YAML');
    await tab.page.getByRole('textbox', { name: 'The profile as YAML' }).press('Control+a');
    await tab.page.keyboard.press('Delete');
    await tab.page.keyboard.insertText('params:\n  editor-pw0: Passw0rd #x');
    await tab.press('Review…');
    await tab.sees('Put each secret in quotes');
  });
}

async function storesASecretDefaultAndRemovesIt(tab: Tab) {
  await withObjects(
    tab,
    [
      ['params', { name: 'editor-default' }],
      ['machines', { name: 'editor-heir', macs: ['02:86:00:00:00:01'] }],
    ],
    async () => {
      await tab.go('/console/objects/params/editor-default');
      await field(tab, 'Is a secret').selectOption('true');
      await field(tab, 'Default').fill('Passw0rd #x');
      assert.ok(await isMasked(field(tab, 'Default')));
      await saves(tab);
      assert.equal((await secretsOf('/machines/editor-heir/secrets'))['editor-default'], 'Passw0rd #x');
      await tab.press(/^Remove ?: Default/);
      await saves(tab);
      assert.ok(!('editor-default' in (await secretsOf('/machines/editor-heir/secrets'))));
    },
  );
}

async function masksTheSecretsOfEachKind(tab: Tab) {
  const secrets = {
    certificates: 'private_key',
    drivers: 'secret',
    machines: 'bmc.password',
    users: 'password',
    zones: 'tsig_secret',
    webhooks: 'secret',
  };
  for (const [plural, path] of Object.entries(secrets)) {
    await tab.go(`/console/objects/${plural}?new=1`);
    await control(tab, path).waitFor({ state: 'attached' });
    assert.ok(await isMasked(control(tab, path)), `${plural}: ${path}`);
  }
  await field(tab, 'Name').fill('editor-hook');
  await field(tab, 'URL').fill(`${HOME}/editor-hook`);
  await field(tab, 'Secret').fill(' #Passw0rd that is long enough ');
  await tab.page.getByText('More fields').click();
  await tab.press('Add a header');
  await at(tab, 'headers').getByLabel('Name').fill('X-Token');
  await at(tab, 'headers').getByLabel('Value').fill('Passw0rd');
  assert.ok(await isMasked(at(tab, 'headers').getByLabel('Value')));
  const request = tab.page.waitForRequest(/dry-run\/webhooks/);
  await tab.press('Review…');
  assert.equal(((await request).postDataJSON() as { secret: string }).secret, ' #Passw0rd that is long enough ');
  await tab.sees(/muster webhooks create.*X-Token: <secure>/s);
  await showsNoSecret(tab);
}

async function keepsBiosPasswordsOutOfCommands(tab: Tab) {
  await withObjects(tab, [['profiles', { name: 'editor-bios' }]], async () => {
    await tab.go('/console/objects/profiles/editor-bios');
    await (await addParam(tab, 'bios-settings')).fill('{AdminPassword: Passw0rd}');
    await saves(tab);
  });
}

async function putsChangesOnTopOfAColleagues(tab: Tab) {
  await addUser('editor-colleague', ['admin']);
  const machine = { name: 'editor-shared', macs: ['02:86:00:00:00:02'], params: { 'editor-old': 1 } };
  await withObjects(tab, [['machines', machine]], async () => {
    await tab.go('/console/machines/editor-shared?tab=edit');
    await field(tab, 'MAC addresses').fill('02:86:00:00:00:02\n02:86:00:00:00:03');
    await field(tab, 'Description').fill('mine');
    await tab.press(/^Remove ?: Editor old/);
    const theirs = await fetch(`${HOME}/api/v1/machines/editor-shared`, {
      method: 'PATCH',
      headers: {
        authorization: `Basic ${btoa(`editor-colleague:${USER_PASSWORD}`)}`,
        'content-type': 'application/json',
        connection: 'close',
      },
      body: JSON.stringify({
        macs: [...machine.macs, '02:86:00:00:00:04'],
        params: { 'editor-new': 2 },
        description: 'theirs',
      }),
    });
    assert.ok(theirs.ok, await theirs.text());
    await tab.sees(/editor-colleague has changed .*macs.*params\.editor-new/);
    await tab.sees('You have changed description too');
    await tab.press('Put my changes on top');
    await saves(tab);
    const { macs, params, description } = await api<typeof machine & { description: string }>(
      'GET',
      '/machines/editor-shared',
    );
    assert.deepEqual(
      [macs.map((it) => it.slice(-1)).sort(), params, description],
      [['2', '3', '4'], { 'editor-new': 2 }, 'mine'],
    );
  });
}

async function keepsWhatWasTypedIntoADeletedObject(tab: Tab) {
  await withObjects(
    tab,
    [
      ['profiles', { name: 'editor-gone' }],
      ['machines', { name: 'editor-gone', macs: ['02:86:00:00:00:05'] }],
    ],
    async () => {
      tab.expected = /404.*\/(machines|profiles)\//;
      const pages = { profiles: 'objects/profiles/editor-gone', machines: 'machines/editor-gone?tab=edit' };
      for (const [plural, page] of Object.entries(pages)) {
        await tab.go(`/console/${page}`);
        await field(tab, 'Description').fill('a long thought');
        await api('DELETE', `/${plural}/editor-gone`);
        await tab.sees('was deleted');
        assert.equal(await field(tab, 'Description').inputValue(), 'a long thought');
        await saves(tab, 'Bring back', 'Bring back…');
        await tab.press('Put my changes on top');
        await saves(tab);
        assert.equal(
          (await api<{ description: string }>('GET', `/${plural}/editor-gone`)).description,
          'a long thought',
        );
      }
      await field(tab, 'Description').fill('another thought');
      await api('POST', '/machines/editor-gone/rename', { name: 'editor-renamed' });
      await tab.page.getByRole('heading', { name: 'editor-renamed' }).waitFor();
      const kept = await field(tab, 'Description').inputValue();
      await api('POST', '/machines/editor-renamed/rename', { name: 'editor-gone' });
      assert.equal(kept, 'another thought');
    },
  );
}

async function setsTheParamsOfAMachine(tab: Tab) {
  await withObjects(
    tab,
    [
      ['params', { name: 'editor-own', secure: true }],
      ['params', { name: 'editor-inherited', secure: true }],
      ['profiles', { name: 'editor-parent', params: { 'editor-inherited': 'one' } }],
      [
        'machines',
        {
          name: 'editor-params',
          macs: ['02:86:00:00:00:06'],
          profiles: ['editor-parent'],
          params: { 'editor-own': 'two' },
        },
      ],
    ],
    async () => {
      await tab.go('/console/machines/editor-params?tab=params');
      await tab.press('Set params…');
      await at(tab, 'params.editor-own').getByRole('button', { name: 'Unset…' }).waitFor();
      await at(tab, 'params.editor-inherited').getByText('profile editor-parent').waitFor();
      assert.equal(await at(tab, 'params.editor-inherited').getByRole('button', { name: 'Unset…' }).count(), 0);

      await control(tab, 'params.editor-own').fill('!Passw0rd');
      const question = tab.page.waitForEvent('dialog').then(async (it) => (await it.dismiss(), it.message()));
      await tab.press('Install…');
      assert.match(await question, /not saved/);
      await saves(tab, 'Save', 'Save 1 param…');
      assert.equal((await secretsOf('/machines/editor-params/secrets'))['editor-own'], '!Passw0rd');
    },
  );
}

async function keepsTheLineEndsOfATemplate(tab: Tab) {
  await withObjects(tab, [['templates', { name: 'editor-crlf', contents: 'one\r\ntwo\r\n' }]], async () => {
    const contents = async () => (await api<{ contents: string }>('GET', '/templates/editor-crlf')).contents;
    tab.expected = /\/render|404.*editor-crlf/;
    await tab.go('/console/objects/templates/editor-crlf');
    await tab.page.getByRole('textbox', { name: 'Text of the template' }).press('Control+End');
    await tab.page.keyboard.type('three\n');
    await saves(tab);
    assert.equal(await contents(), 'one\r\ntwo\r\nthree\r\n');
    await tab.go('/console/objects/templates/editor-crlf?tab=fields');
    // The form begins with the version that the page had, and then gets the saved one.
    await tab.page.waitForFunction(() => document.querySelector('textarea')?.value.includes('three'));
    await field(tab, 'Text').fill('one\nfour\n');
    await saves(tab);
    assert.equal(await contents(), 'one\r\nfour\r\n');
  });
}

async function showsTheSelectorOfARuleAtOnce(tab: Tab) {
  await tab.go('/console/objects/roles?new=1');
  await tab.press('Add a rule');
  await at(tab, 'rules[0].selector').getByRole('button', { name: 'Add a label' }).click();
}

async function editsWhatHasNoName(tab: Tab) {
  await api('POST', '/reservations', { address: '10.77.0.86', mac: '02:86:00:00:00:07' });
  tab.expected = /404.*reservations/;
  await tab.go('/console/objects/reservations/10.77.0.86');
  await field(tab, 'Description').fill('the printer');
  await saves(tab);
  assert.equal((await api<{ description: string }>('GET', '/reservations/10.77.0.86')).description, 'the printer');
  await api('DELETE', '/reservations/10.77.0.86');
}

export const chapters = [
  storesSecretsAsTyped,
  storesASecretDefaultAndRemovesIt,
  masksTheSecretsOfEachKind,
  keepsBiosPasswordsOutOfCommands,
  putsChangesOnTopOfAColleagues,
  keepsWhatWasTypedIntoADeletedObject,
  setsTheParamsOfAMachine,
  keepsTheLineEndsOfATemplate,
  showsTheSelectorOfARuleAtOnce,
  editsWhatHasNoName,
];
