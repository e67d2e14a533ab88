// The sites of which `pictures.ts` takes pictures.

import { addBmc, faulty, running } from './controllers.ts';
import { agentOf, api, askForScript, discovering, lab, report, type Tab } from './lab.ts';

const SUBNET = {
  kind: 'subnet',
  name: 'lab',
  cidr: '10.77.0.0/24',
  pools: ['10.77.0.100-10.77.0.133'],
  routers: ['10.77.0.1'],
};

/** Gives the first rack its BMCs, of which one reports a fault. */
async function addBmcs() {
  faulty.add('r1-m03');
  const { items } = await api<{ items: { name: string; locked?: object }[] }>('GET', '/machines');
  for (const { name } of items.filter((machine) => machine.name.startsWith('r1-') && !machine.locked)) {
    running.add(name);
    await addBmc(name);
    await api('GET', `/machines/${name}/health?fresh=true`);
  }
}

/** Adds 36 machines in three racks, some of which are being installed, are late or have failed. */
export async function addRacks(tab: Tab) {
  await api('POST', '/apply', [SUBNET]);
  await lab('installer');
  await lab('racks');
  await api('POST', '/apply/content', await api('GET', '/built-in/debian-13'));
  await api('PATCH', '/machines/r2-m03/labels', { owner: 'search' });
  // The installs that are under way report until the others are late.
  await tab.go('/console/boots');
  const late = tab.page.getByRole('button', { name: '2 late' });
  for (let round = 0; round < 30 && !(await late.isVisible()); round++) {
    await lab('go-on');
    await late.waitFor({ timeout: 5000 }).catch(() => {});
  }
  await late.waitFor();
  await api('PATCH', '/settings/cluster', { boot_stall_secs: 900 });
  await addBmcs();
  await askForScript('3c:ec:ef:41:7a:10');
}

const macOf = (group: string, number: number) =>
  `52:54:00:${group}:${(number + 0x10000).toString(16).slice(1).replace(/../, '$&:')}`;

/** Adds long names, hardware, discovered machines, a zone and a job to the racks. */
export async function growTo200() {
  const nodes = Array.from({ length: 160 }, (_, at) => ({
    kind: 'machine',
    name: `frankfurt-hall-2-compute-node-${String(at + 1).padStart(3, '0')}`,
    macs: [macOf('02', at)],
    labels: { rack: `r${4 + Math.floor(at / 40)}`, owner: at % 3 ? 'web' : 'storage' },
  }));
  await api('POST', '/apply', [...nodes, { kind: 'zone', name: 'lab.example' }]);
  await discovering(async () => {
    for (let slot = 1; slot <= 10; slot++) {
      const mac = macOf('03', slot);
      await report(mac, {
        vendor: 'Dell Inc.',
        model: 'PowerEdge R750',
        serial: `7XK2Q5${slot}`,
        cores: 64,
        memory_gb: 512,
        disks: [{ name: 'nvme0n1', size_mb: 960_197, model: 'SAMSUNG MZQL2960HCJR', serial: `S4EV1-${slot}` }],
        cards: [{ name: 'eth0', mac, speed_mbps: 25_000, switch: 'tor-r9', port: `Ethernet${slot}` }],
      });
      if (slot <= 4) await api('POST', `/discovered/${mac}/accept`, { name: `found-${slot}` });
    }
  });
  const nextScript = await agentOf('found-1');
  await api('POST', '/tasks', { name: 'check-disks', script: 'smartctl -H /dev/nvme0n1\n' });
  await api('POST', '/jobs', { run: 'check-disks', machines: ['found-1'] });
  await (await nextScript()).ends('SMART overall-health self-assessment test result: FAILED\n', 'exit code 8');
}

function machineOfHall(number: number) {
  const rack = `r${100 + Math.floor(number / 40)}`;
  const slot = String((number % 40) + 1).padStart(2, '0');
  return { kind: 'machine', name: `${rack}-m${slot}`, macs: [macOf('01', number)], labels: { rack } };
}

/** Adds 10,000 machines to the racks, from `r100-m01` to `r349-m40`. */
export async function addHall(tab: Tab) {
  const hall = { kind: 'subnet', name: 'hall', cidr: '10.80.0.0/16', pools: ['10.80.16.0-10.80.127.255'] };
  // On a busy host the nodes may elect a leader during this write.
  tab.expected = /status of 50[34]/;
  await api('POST', '/apply', [hall, ...Array.from({ length: 10_000 }, (_, at) => machineOfHall(at))]);
  await tab.go('/console/machines');
  await tab.sees('10,036 of 10,036');
}
