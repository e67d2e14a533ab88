// The smallest Redfish service. Each path below `Systems` is a machine, which is off at first.

import { createServer } from 'node:https';
import { text } from 'node:stream/consumers';
import { api } from './lab.ts';
import { CERTIFICATE, KEY_PAIR } from './provider.ts';

const [HOST, PORT] = ['10.77.0.3', 9444];
export const BMC_PASSWORD = 'nine-grey-storks';
export const controllerOf = (name: string) => `https://${HOST}:${PORT}/redfish/v1/Systems/${name}`;

export function addBmc(name: string) {
  const bmc = { address: controllerOf(name), user: 'root', password: BMC_PASSWORD, accept_certificate: true };
  return api('PUT', `/machines/${name}/bmc`, bmc);
}

/** The machines that are on, and those whose controller is too busy to switch them. */
export const running = new Set<string>();
export const busy = new Set<string>();
/** The machines whose health is critical. */
export const faulty = new Set<string>();
const boots = new Map<string, object>();

createServer({ key: KEY_PAIR, cert: CERTIFICATE }, async (request, answer) => {
  const [, name] = /\/Systems\/([\w-]+)/.exec(request.url ?? '') ?? [];
  const { ResetType, Boot } = JSON.parse((await text(request)) || '{}') as { ResetType?: string; Boot?: object };
  const send = (body: object, status = 200) =>
    answer.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  if (!name) return send({ RedfishVersion: '1.6.0' });
  if (request.headers.authorization !== `Basic ${btoa(`root:${BMC_PASSWORD}`)}`) return send({}, 401);
  if (request.url?.endsWith('/Bios/Settings')) return send({ Attributes: { Turbo: 'Off' } });
  if (request.url?.endsWith('/Bios')) {
    const pending = { SettingsObject: { '@odata.id': `${request.url}/Settings` } };
    return send({ Attributes: { BootMode: 'Uefi', Sriov: 'Disabled', Turbo: 'On' }, '@Redfish.Settings': pending });
  }
  if (ResetType && busy.has(name)) return send({}, 503);
  if (ResetType) running[ResetType === 'ForceOff' ? 'delete' : 'add'](name);
  if (Boot) boots.set(name, Boot);
  send({
    PowerState: running.has(name) ? 'On' : 'Off',
    SerialNumber: `SN-${name}`,
    Status: { Health: faulty.has(name) ? 'Critical' : 'OK' },
    MemorySummary: { Status: { HealthRollup: faulty.has(name) ? 'Critical' : 'OK' } },
    Bios: { '@odata.id': `/redfish/v1/Systems/${name}/Bios` },
    Boot: boots.get(name),
    Actions: { '#ComputerSystem.Reset': {} },
  });
}).listen(PORT, HOST);
