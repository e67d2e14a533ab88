// Orders to the cluster and its nodes.

import { call, read } from '../api/request';
import type { Schema } from '../api/types';
import { actionFor, type ClusterAction } from '../pages/site/advice';
import { command } from '../site/words';
import { nothing, type Plan } from './plan.svelte';

type Cluster = Schema['Cluster'];

/**
 * These orders have no dry run, so their review says in words what would happen, and holds while the nodes stay as they
 * are. `isDue` says whether the order still changes anything.
 */
function order(path: string, body: object, notes: string[], isDue?: (cluster: Cluster) => unknown): Plan['run'] {
  const done = [path];
  return async ({ isDry }) => {
    if (!isDry) return call({ method: 'POST', path: `/cluster/${path}`, body }).then(() => ({ ...nothing(), done }));
    const cluster = await read('/cluster');
    if (isDue && !(await isDue(cluster))) return { ...nothing(), notes: ['This is done already.'] };
    const nodes = cluster.nodes.map(({ id, version, live, draining }) => [id, version, live, draining]);
    return { ...nothing(), notes, done, basis: [cluster.schema, nodes] };
  };
}

/** Whether the doctor still advises this action. */
const isAdvised = (action: ClusterAction) => async () =>
  (await read('/diagnosis', { quick: 'true' })).findings.some((finding) => actionFor(finding) === action);

async function hasNewerSchema() {
  const { schema, supported_schema } = await read('/cluster/upgrade');
  return supported_schema > schema;
}

const isDrained = ({ nodes }: Cluster, node: string) => nodes.some(({ name, draining }) => name === node && draining);

export const drain = (node: string): Plan => ({
  title: `Drain ${node}`,
  did: () => `Drained ${node}`,
  verb: 'Drain',
  command: command('cluster', 'drain', node),
  run: async (how) => {
    const { warnings } = await read('/nodes/{key}/impact', { $: node });
    const run = order(
      'drain',
      { node },
      [
        `Node \`${node}\` finishes its transfers, and then does only what no other node can do.`,
        'You can stop it then. It stays drained until it is started again, or until you end the drain.',
      ],
      (cluster) => !isDrained(cluster, node),
    );
    return { ...(await run(how)), warnings };
  },
});

export const endDrain = (node: string): Plan => ({
  title: `End the drain of ${node}`,
  did: () => `Ended the drain of ${node}`,
  verb: 'End the drain',
  command: command('cluster', 'drain', node, '--end'),
  run: order(
    'end-drain',
    { node },
    [`Node \`${node}\` takes work again. Make sure that nobody is about to stop it.`],
    (cluster) => isDrained(cluster, node),
  ),
});

export const replace = (dead: string, successor: string): Plan => ({
  title: `Replace ${dead} by ${successor}`,
  did: () => `Replaced ${dead} by ${successor}`,
  verb: 'Replace',
  command: command('cluster', 'replace', dead, successor),
  danger: `Node \`${dead}\` is removed for good. It cannot come back with its data.`,
  run: order(
    'replace',
    { dead, new: successor },
    [`Node \`${successor}\` votes in the place of \`${dead}\`.`],
    ({ nodes }) => nodes.some(({ name }) => name === dead),
  ),
});

export const confirmOff = (node: string): Plan => ({
  title: `Confirm that ${node} is off`,
  did: () => `Confirmed that ${node} is off`,
  verb: 'Confirm',
  command: command('cluster', 'confirm-off', node),
  doubts: [`If node \`${node}\` ever starts with its old data, two clients can get the same address.`],
  run: order('confirm-off', { node }, ['Changed reservations no longer wait for this node.'], (cluster) =>
    cluster.unconfirmed_nodes?.includes(node),
  ),
});

export const renewCertificate = (node: string): Plan => ({
  title: `Renew the certificate of ${node}`,
  did: () => `Requested a new certificate for ${node}`,
  verb: 'Renew',
  command: command('cluster', 'renew-certificates', node),
  run: order('renew-certificates', { node }, [`Node \`${node}\` gets a new key and certificate.`]),
});

export const finalize = (): Plan => ({
  title: 'Finish the upgrade',
  did: () => 'Finished the upgrade',
  verb: 'Finish',
  command: command('cluster', 'finalize'),
  danger: 'This cannot be undone: older versions do not start after it.',
  run: order('finalize', {}, ['The cluster switches to the newest schema that all nodes support.'], hasNewerSchema),
});

export const correctTime = (): Plan => ({
  title: "Correct the cluster's time",
  did: () => "Corrected the cluster's time",
  verb: 'Correct',
  command: command('cluster', 'correct-time'),
  doubts: ['Make sure first that the clocks of the nodes are right.'],
  run: order(
    'correct-time',
    {},
    ['The cluster takes the time of its nodes. Leases and tokens keep what they have left.'],
    isAdvised('correctTime'),
  ),
});

export const resume = (): Plan => ({
  title: 'Resume the cluster',
  did: () => 'Resumed the cluster',
  verb: 'Resume',
  command: command('cluster', 'resume'),
  danger: 'No node of the old cluster may be running. Otherwise both clusters control the power of the same machines.',
  run: order(
    'resume',
    {},
    ['The cluster powers machines on and off, runs jobs and applies rules again.'],
    isAdvised('resume'),
  ),
});
