// The health, the BIOS settings and the serial console of a machine.

import assert from 'node:assert/strict';
import { addBmc, controllerOf, faulty } from '../controllers.ts';
import { MARKUP, api, askForScript, discovering, type Tab } from '../lab.ts';

async function addMachine(name: string, mac: string, params = {}) {
  await api('POST', '/machines', { name, macs: [mac], params });
  await addBmc(name);
}

async function seesAFaultComeAndGo(tab: Tab) {
  await addMachine('hw-faulty', '52:54:00:80:00:01');
  await tab.go('/console/machines/hw-faulty?tab=health');
  faulty.add('hw-faulty');
  await tab.press('Refresh from BMC');
  const inHeader = tab.page.getByRole('status', { name: 'Health' }).getByText('Critical');
  await inHeader.waitFor();
  await tab.isAccessible();
  await tab.press('Machines');
  await tab.press('1 faulty');
  await tab.sees(/^1 of \d/);
  await tab.page.getByRole('row', { name: /hw-faulty.*Critical/ }).waitFor();
  await tab.press('hw-faulty');
  await tab.page.getByRole('region', { name: 'Summary' }).getByText('Critical').waitFor();
  await tab.press('Health');
  faulty.delete('hw-faulty');
  await tab.press('Refresh from BMC');
  await tab.sees(/\bOK\b/);
  await inHeader.waitFor({ state: 'detached' });
}

async function findsAMachineByItsBmc(tab: Tab) {
  await addMachine('hw-sought', '52:54:00:80:00:04');
  await tab.press('Search everything');
  for (const text of [new URL(controllerOf('hw-sought')).hostname, 'SN-hw-sought']) {
    await tab.page.getByLabel('What to find').fill(text);
    await tab.page
      .getByRole('dialog')
      .getByRole('link', { name: /^hw-sought/ })
      .waitFor();
  }
}

async function findsABiosSettingThatDiffers(tab: Tab) {
  await addMachine('hw-bios', '52:54:00:80:00:02', { 'bios-settings': { Sriov: 'Enabled' } });
  await tab.go('/console/machines/hw-bios');
  await tab.press('Read BIOS settings');
  await tab.sees('wanted: Enabled');
  await tab.sees('Off after the next restart');
  await tab.page.getByLabel('Show all settings').check();
  await tab.sees('BootMode');
  await tab.isAccessible();
}

/**
 * This lab has no serial port. These answers play a console that another user has, and that echoes.
 * They are made in the page, because Firefox does not show Playwright the body of a request.
 */
function simulateConsole(firstLine: string) {
  const realFetch = window.fetch;
  let isTakenOver = false;
  let typed = '';
  window.fetch = async (url, request) => {
    if (!/\/api\/v1\/machines\/[^/]+\/console(\?|$)/.test(String(url))) return realFetch(url, request);
    await new Promise(requestAnimationFrame);
    if (!request?.body) {
      const screen = [[{ text: firstLine }], [{ text: `login: ${JSON.stringify(typed)}` }]];
      const problem = isTakenOver ? null : 'another program uses the console';
      return Response.json({ version: typed.length, connected: isTakenOver, problem, screen });
    }
    const input = JSON.parse(String(request.body)) as { keys: string; take_over: boolean };
    isTakenOver ||= input.take_over;
    typed += input.keys;
    return new Response(null, { status: 204 });
  };
}

async function takesOverASerialConsoleAndTypes(tab: Tab) {
  await addMachine('hw-serial', '52:54:00:80:00:03');
  await tab.go('/console/machines/hw-serial?tab=console');
  await tab.sees('Nothing is recorded');
  await tab.page.evaluate(simulateConsole, MARKUP);
  await tab.press('Connect');
  await tab.press('Take over');
  await tab.sees('Click the screen to type');
  await tab.sees(MARKUP);
  await tab.page.getByRole('textbox', { name: 'Serial console' }).click();
  await tab.page.keyboard.type('ls /?\n');
  await tab.sees('login: "ls /?\\r"');
  await tab.press('Disconnect');
  await tab.isAccessible();
}

async function readsTheLastScreenOnlyOnRequest(tab: Tab) {
  const mac = '52:54:00:80:00:05';
  await addMachine('hw-failed', mac);
  await api('POST', '/machines/hw-failed/install', { bootenv: 'lab-install' });
  await discovering(async () => {
    const script = await askForScript(mac);
    const [, url, token] = /lab\.report=(\S+).*lab\.token=(\S+)/.exec(script) ?? [];
    assert.ok((await fetch(`${url}?status=failed&token=${token}`)).ok);
  });
  let reads = 0;
  tab.page.on('request', (request) => (reads += Number(/\/api\/v1\/machines\/[^/]+\/console/.test(request.url()))));
  await tab.go('/console/machines/hw-failed');
  await tab.sees('The install of lab-install failed');
  assert.equal(reads, 0);
  await tab.press('Show its last screen');
  await tab.sees('Nothing is recorded.');
  await tab.go('/console/machines');
  await api('DELETE', '/machines/hw-failed');
}

export const chapters = [
  seesAFaultComeAndGo,
  findsAMachineByItsBmc,
  findsABiosSettingThatDiffers,
  takesOverASerialConsoleAndTypes,
  readsTheLastScreenOnlyOnRequest,
];
