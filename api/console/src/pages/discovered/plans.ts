// The plans for a discovered machine. They name it by its MAC, because it can claim anything else.

import { path } from '../../api/request';
import type { Schema } from '../../api/types';
import { each, single, type Plan } from '../../change/plan.svelte';
import { command, count } from '../../site/words';
import { obstaclesOf } from './many';

const accepting = (mac: string, body: Schema['Acceptance']) =>
  single(mac, { method: 'POST', path: path`/discovered/${mac}/accept`, body });

export const accept = (mac: string, name: string): Plan => ({
  title: `Accept ${mac} as ${name}`,
  did: () => `Accepted ${mac} as ${name}`,
  verb: 'Accept',
  command: command('machines', 'accept', mac, `--name=${name}`),
  run: accepting(mac, { name }),
});

/** Each gets the name that the list has shown. */
export function acceptAll(found: Schema['Discovered'][]): Plan {
  const refused = obstaclesOf(found);
  const plain = found.filter((it) => !refused.some(({ key }) => key === it.mac));
  const names = new Map(plain.map((it) => [it.mac, it.name]));
  const run = each([...names.keys()], (mac) => ({
    method: 'POST',
    path: path`/discovered/${mac}/accept`,
    body: { name: names.get(mac) } satisfies Schema['Acceptance'],
  }));
  return {
    title: `Accept ${count(found.length, 'machine')}`,
    did: (done) => `Accepted ${count(done.length, 'machine')}`,
    verb: 'Accept',
    command: plain.map((it) => accept(it.mac, it.name).command).join('\n'),
    run: async (how) => {
      const outcome = await run(how);
      return how.isDry ? { ...outcome, refused: [...refused, ...outcome.refused] } : outcome;
    },
  };
}

export const acceptAsKnown = (mac: string, known: string): Plan => ({
  title: `Accept ${mac} as the known machine ${known}`,
  did: () => `Accepted ${mac} as the known machine ${known}`,
  verb: 'Accept',
  command: command('machines', 'accept', mac, '--same-as', known),
  run: accepting(mac, { same_as: known }),
  danger: `Any host can report any serial. This one gets the params and secrets of \`${known}\`.`,
});

export const ignore = (mac: string): Plan => ({
  title: `Ignore ${mac}`,
  did: () => `Muster now ignores ${mac}`,
  verb: 'Ignore',
  command: command('machines', 'ignore', mac),
  run: single(mac, { method: 'POST', path: path`/discovered/${mac}/ignore`, body: {} }),
  doubts: ['It restarts, and boots its own disk from now on.'],
});

export const ignoreAll = (macs: string[]): Plan => ({
  title: `Ignore ${count(macs.length, 'machine')}`,
  did: (done) => `Muster now ignores ${count(done.length, 'machine')}`,
  verb: 'Ignore',
  command: macs.map((it) => ignore(it).command).join('\n'),
  run: each(macs, (mac) => ({ method: 'POST', path: path`/discovered/${mac}/ignore`, body: {} })),
  doubts: ['Each restarts, and boots its own disk from now on.'],
});

export const forget = (mac: string): Plan => ({
  title: `Forget ${mac}`,
  did: () => `Forgot ${mac}`,
  verb: 'Forget',
  command: command('machines', 'forget', mac),
  run: single(mac, { method: 'DELETE', path: path`/discovered/${mac}` }),
  doubts: ['It is discovered again when it next boots from the network.'],
});
