// The desk as a DHCP relay to the nodes of the lab.

import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { on, once } from 'node:events';

const DESK = '10.77.0.3';
export const NODES = ['10.77.0.11', '10.77.0.12', '10.77.0.13'];
const PORT = 67;
const [DISCOVER, OFFER, REQUEST, ACK] = [1, 2, 3, 5];
const [HOST_NAME, WANTED, TYPE, SERVER, VENDOR, RELAY, ARCH, END] = [12, 50, 53, 54, 60, 82, 93, 255];
const LINK_SELECTION = 5;
/** Where the fields of a packet begin (RFC 2131 §2). */
const AT = { id: 4, address: 16, relay: 24, mac: 28, cookie: 236, options: 240 };
const AGAIN_MS = 1000;
const PATIENCE_MS = 60_000;

interface Client {
  /** An address in its network, if that is not the one of the desk. */
  link?: string;
  hostName?: string;
  pxe?: boolean;
}

const octets = (address: string) => address.split('.').map(Number);
const option = (code: number, value: Iterable<number>) => [code, [...value].length, ...value];

function packet(mac: string, { link, hostName, pxe }: Client, type: number, more: number[] = []): Buffer {
  const head = Buffer.alloc(AT.options);
  // A request, over Ethernet, with a MAC of six octets, after one hop.
  head.set([1, 1, 6, 1]);
  head.set(randomBytes(4), AT.id);
  head.set(octets(DESK), AT.relay);
  head.set(Buffer.from(mac.replaceAll(':', ''), 'hex'), AT.mac);
  head.set([99, 130, 83, 99], AT.cookie);
  const options = [
    ...option(TYPE, [type]),
    ...more,
    ...(hostName ? option(HOST_NAME, Buffer.from(hostName)) : []),
    ...(pxe ? [...option(VENDOR, Buffer.from('PXEClient:Arch:00007:UNDI:003016')), ...option(ARCH, [0, 7])] : []),
    ...(link ? option(RELAY, option(LINK_SELECTION, octets(link))) : []),
    END,
  ];
  return Buffer.concat([head, Buffer.from(options), Buffer.alloc(60)]);
}

function optionOf(reply: Buffer, code: number): Buffer {
  for (let at = AT.options; at < reply.length && reply[at] !== END;) {
    const end = reply[at] === 0 ? at + 1 : at + 2 + reply.readUInt8(at + 1);
    if (reply[at] === code) return reply.subarray(at + 2, end);
    at = end;
  }
  return Buffer.alloc(0);
}

const socket = createSocket('udp4').bind(PORT, DESK);
await once(socket, 'listening');

const send = (bytes: Buffer) =>
  Promise.all(NODES.map((node) => new Promise((sent) => socket.send(bytes, PORT, node, sent))));

/** Sends a packet again and again, until it has a reply of this type. */
async function ask(bytes: Buffer, type: number): Promise<Buffer> {
  const replies = on(socket, 'message', { signal: AbortSignal.timeout(PATIENCE_MS) }) as AsyncIterable<[Buffer]>;
  const timer = setInterval(() => void send(bytes), AGAIN_MS);
  try {
    await send(bytes);
    for await (const [reply] of replies) {
      if (reply.readUInt32BE(AT.id) === bytes.readUInt32BE(AT.id) && optionOf(reply, TYPE)[0] === type) return reply;
    }
    throw new Error('the socket is closed');
  } finally {
    clearInterval(timer);
  }
}

/** Sends one DISCOVER to all nodes, and waits for no answer. */
export async function discover(mac: string, client: Client = {}) {
  await send(packet(mac, client, DISCOVER));
}

/** Takes the offer of another server, in the hearing of all nodes. */
export async function takeFrom(server: string, mac: string, address: string) {
  await send(
    packet(mac, { pxe: true }, REQUEST, [...option(WANTED, octets(address)), ...option(SERVER, octets(server))]),
  );
}

/** Gets a lease, and returns its address. */
export async function lease(mac: string, client: Client = {}): Promise<string> {
  const offer = await ask(packet(mac, client, DISCOVER), OFFER);
  const address = offer.subarray(AT.address, AT.address + 4);
  await ask(
    packet(mac, client, REQUEST, [...option(WANTED, address), ...option(SERVER, optionOf(offer, SERVER))]),
    ACK,
  );
  return address.join('.');
}
