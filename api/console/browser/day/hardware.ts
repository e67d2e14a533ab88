// The health, the BIOS settings and the serial console of a machine.

import { BMC_PASSWORD, controllerOf, faulty } from '../controllers';
import { MARKUP, api, type Tab } from '../lab';

async function addMachine(name: string, mac: string, params = {}) {
  await api('POST', '/machines', { name, macs: [mac], params });
  const bmc = { address: controllerOf(name), user: 'root', password: BMC_PASSWORD, accept_certificate: true };
  await api('PUT', `/machines/${name}/bmc`, bmc);
}

async function seesAFaultComeAndGo(tab: Tab) {
  await addMachine('hw-faulty', '52:54:00:80:00:01');
  await tab.go('/console/machines/hw-faulty?tab=health');
  faulty.add('hw-faulty');
  await tab.press('Refresh from BMC');
  await tab.sees(/\bCritical\b/);
  await tab.isAccessible();
  faulty.delete('hw-faulty');
  await tab.press('Refresh from BMC');
  await tab.sees(/\bOK\b/);
}

async function findsABiosSettingThatDiffers(tab: Tab) {
  await addMachine('hw-bios', '52:54:00:80:00:02', { 'bios-settings': { Sriov: 'Enabled' } });
  await tab.go('/console/machines/hw-bios');
  await tab.press('Read BIOS settings');
  await tab.sees('wanted: Enabled');
  await tab.page.getByLabel('Show all settings').check();
  await tab.sees('BootMode');
  await tab.isAccessible();
}

/** This lab has no serial port. These answers play a console that another user has, and that echoes. */
async function simulateConsole(tab: Tab) {
  let isTakenOver = false;
  let typed = '';
  await tab.page.route(/\/api\/v1\/machines\/[^/]+\/console(\?|$)/, (route) => {
    if (route.request().method() === 'GET') {
      const screen = [[{ text: MARKUP }], [{ text: `login: ${JSON.stringify(typed)}` }]];
      const problem = isTakenOver ? null : 'another program uses the console';
      return route.fulfill({ json: { version: typed.length, connected: isTakenOver, problem, screen } });
    }
    const input = route.request().postDataJSON() as { keys: string; take_over: boolean };
    isTakenOver ||= input.take_over;
    typed += input.keys;
    return route.fulfill({ status: 204 });
  });
}

async function takesOverASerialConsoleAndTypes(tab: Tab) {
  await addMachine('hw-serial', '52:54:00:80:00:03');
  await tab.go('/console/machines/hw-serial?tab=console');
  await tab.sees('Nothing is recorded');
  await simulateConsole(tab);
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

export const chapters = [seesAFaultComeAndGo, findsABiosSettingThatDiffers, takesOverASerialConsoleAndTypes];
