// A Redfish service that takes a firmware update, and then refuses the login. So no node sees the update end.

import { once } from 'node:events';
import { createServer } from 'node:https';
import { CERTIFICATE, KEY_PAIR } from './provider.ts';

const [HOST, PORT] = ['10.77.0.3', 9445];
const SYSTEM = '/redfish/v1/Systems/1';
const SERVICE = '/redfish/v1/UpdateService';
const UPDATE = `${SERVICE}/Actions/UpdateService.SimpleUpdate`;

const RESOURCES: Record<string, object> = {
  '/redfish/v1': { RedfishVersion: '1.6.0', UpdateService: { '@odata.id': SERVICE } },
  [SYSTEM]: { PowerState: 'Off', BiosVersion: '1.0', Actions: { '#ComputerSystem.Reset': {} } },
  [SERVICE]: { Actions: { '#UpdateService.SimpleUpdate': { target: UPDATE } } },
  [UPDATE]: {},
};

/** Returns what a machine needs to know of this BMC. */
export async function startFlashingBmc() {
  let isFlashing = false;
  const server = createServer({ key: KEY_PAIR, cert: CERTIFICATE }, ({ url = '' }, answer) => {
    const resource = RESOURCES[url.replace(/\/$/, '')];
    const status = isFlashing ? 401 : resource ? 200 : 404;
    answer
      .writeHead(status, { 'content-type': 'application/json' })
      .end(JSON.stringify(status === 200 ? resource : {}));
    isFlashing ||= url === UPDATE;
  });
  await once(server.listen(PORT, HOST), 'listening');
  return { address: `https://${HOST}:${PORT}${SYSTEM}`, user: 'root', password: 'any', accept_certificate: true };
}
