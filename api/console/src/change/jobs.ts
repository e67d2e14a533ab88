// The plans for jobs and agents.

import { call, path, readAll, type Request } from '../api/request';
import type { Schema } from '../api/types';
import { FITS, FITS_ONE, type Job, type JobMachine, type Steering } from '../site/jobs';
import { command, groupBy, line, some } from '../site/words';
import { whom } from './machines';
import { SECRET, as, erasing, nothing, type Effect, type Plan, type Run } from './plan.svelte';

/** Which machines a job would overwrite, and which it leaves out. */
export const effectsOf = ({ plan = [], skipped = [] }: Job): Effect[] => [
  ...plan,
  ...skipped.map(({ machine, detail }): Effect => ({ machine, effect: 'skipped', detail })),
];

const targetsOf = ({ machines, skip }: Schema['NewJob'] | Schema['NewCommand']) =>
  machines.filter((name) => !skip?.includes(name));

export function order(body: Schema['NewJob'], isSecure: (param: string) => boolean, then: (job: Job) => void): Plan {
  const { run, params = {}, at_once, tolerate, power } = body;
  const machines = targetsOf(body);
  const words = [
    'run',
    run,
    ...machines,
    ...Object.entries(params).flatMap(([name, value]) => [
      '--param',
      `${name}=${isSecure(name) ? SECRET : line(value)}`,
    ]),
    ...(at_once ? ['--at-once', String(at_once)] : []),
    ...(tolerate ? ['--tolerate', String(tolerate)] : []),
    ...(power ? ['--power'] : []),
  ];
  let job: Job;
  async function submit(how: Run) {
    // A task that destroys but erases no whole disk has no digest. Its script gets only the disks of the review, too.
    const withDigest = new Set(how.reviewed?.filter(({ digest }) => digest).map(({ machine }) => machine));
    const shown = how.isDry ? [] : (job.preview ?? []).filter((it) => it.disks?.length && !withDigest.has(it.machine));
    const disks = Object.fromEntries(shown.map((it) => [it.machine, it.disks]));
    job = await call<Job>(as({ method: 'POST', path: '/jobs', body: { ...body, disks } }, how));
    const destroying = [...new Set(job.steps.filter((it) => it.destroys).map((it) => it.name))];
    return {
      ...nothing(),
      done: machines,
      job,
      effects: effectsOf(job),
      warnings: [
        ...(job.steps.some((it) => it.disrupts) ? ['It takes machines out of service for a time.'] : []),
        ...(job.warnings ?? []),
      ],
      danger: destroying.length ? `This destroys data, and cannot be undone: ${some(destroying)}.` : undefined,
    };
  }
  return {
    title: `Run ${run} on ${whom(machines)}`,
    did: (done) => `Started job ${job.id} on ${whom(done)}`,
    verb: machines.length > 1 ? 'Run on' : 'Run',
    command: command(...words),
    run: erasing(submit, () => command(...words, '--reinstall')),
    after: () => then(job),
  };
}

export function exec(body: Schema['NewCommand'], then: (job: Job) => void): Plan {
  const { at_once } = body;
  const machines = targetsOf(body);
  let job: Job;
  return {
    title: `Run a command on ${whom(machines)}`,
    did: (done) => `Started job ${job.id} on ${whom(done)}`,
    verb: machines.length > 1 ? 'Run on' : 'Run',
    command: command('exec', ...machines, ...(at_once ? ['--at-once', String(at_once)] : []), '--', ...body.command),
    async run(how) {
      job = await call<Job>(as({ method: 'POST', path: '/exec', body }, how));
      return { ...nothing(), done: machines, job, effects: effectsOf(job), warnings: job.warnings ?? [] };
    },
    danger: 'The command runs as root.',
    after: () => then(job),
  };
}

const DECISIONS: Record<Steering, { verb: string; past: string; about: string }> = {
  approve: { verb: 'Approve', past: 'Approved', about: 'This says yes to the question.' },
  retry: { verb: 'Retry', past: 'Retried', about: 'The step runs again from its beginning.' },
  skip: { verb: 'Skip', past: 'Skipped', about: 'The next steps begin although this one is not done.' },
  pause: { verb: 'Pause', past: 'Paused', about: 'No further step begins. Steps that have begun go on.' },
  resume: {
    verb: 'Resume',
    past: 'Resumed',
    about: 'Steps begin again. Machines that have failed keep their concurrency slots.',
  },
  cancel: { verb: 'Cancel', past: 'Cancelled', about: 'What was done already stays done.' },
};

/** Says something about a job, or about one machine of it. */
export function steer(job: Job, action: Steering, machine?: string): Plan {
  const { verb, past, about } = DECISIONS[action];
  const start = `/jobs/${job.id}`;
  const fits = machine ? FITS_ONE : FITS;
  const phases = action === 'pause' || action === 'resume' || action === 'cancel' ? undefined : fits[action];
  let meant: JobMachine[] = [];
  return {
    title: `${verb} ${phases ? 'a step of ' : ''}job ${job.id}${machine ? ` for ${machine}` : ''}`,
    did: () => `${past} ${phases ? 'a step of ' : ''}job ${job.id}${machine ? ` for ${machine}` : ''}`,
    verb: action !== 'cancel' ? verb : machine ? 'Take it out' : 'Cancel the job',
    command: command('jobs', action, String(job.id), ...(machine ? [machine] : [])),
    async run(how) {
      // The write names the machines of the review. One that has come to ask or failed since is not meant.
      if (how.isDry && phases)
        meant = (await readAll<JobMachine>(`${start}/machines`, { machine, phase: phases.join() })).items;
      const machines = machine ? [machine] : meant.map((it) => it.machine);
      const isMoot = phases && !meant.length;
      if (isMoot) return { ...nothing(), unchanged: [machine ?? `job ${job.id}`] };
      const steered = await call<Job>(as({ method: 'POST', path: `${start}/steer`, body: { action, machines } }, how));
      const steps = groupBy(meant, (it) => job.steps[it.step]?.name ?? '');
      const again = action === 'retry' ? meant : [];
      const wasInterrupted = again.some((run) => run.phase === 'interrupted');
      return {
        ...nothing(),
        done: [String(job.id)],
        notes: [...steps.map(([step, runs]) => `\`${step}\` on ${some(runs.map((it) => it.machine))}`), about],
        warnings: [
          ...(steered.warnings ?? []),
          ...(wasInterrupted ? ['A step that was interrupted may have run, wholly or in part.'] : []),
        ],
        danger: again.some((it) => job.steps[it.step]?.destroys) ? 'The step destroys data.' : undefined,
      };
    },
    danger: action === 'cancel' ? 'Running scripts are stopped, unless their tasks are `unstoppable`.' : undefined,
  };
}

export const remove = (job: Job, after: () => void): Plan => ({
  title: `Delete job ${job.id}`,
  did: () => `Deleted job ${job.id}`,
  verb: 'Delete',
  command: command('jobs', 'delete', String(job.id)),
  async run(how) {
    await call(as({ method: 'DELETE', path: `/jobs/${job.id}` }, how));
    return {
      ...nothing(),
      done: [String(job.id)],
      notes: ['The audit log keeps who started it, and how it ended.'],
    };
  },
  danger: 'Its results and logs are deleted.',
  after,
});

/** A write that has no difference to show. */
const told =
  <T>(note: string, request: Request, take?: (answer: T) => void): Plan['run'] =>
  async ({ isDry }) => {
    if (!isDry) await call<T>(request).then(take);
    return { ...nothing(), done: [request.path], notes: [note] };
  };

export const enroll = (name: string, take: (invitation: Schema['Invitation']) => void): Plan => ({
  title: `Make the enroll command for ${name}`,
  did: () => `Made the enroll command for ${name}`,
  verb: 'Make the command',
  command: command('machines', 'enroll', name),
  run: told(
    'The command installs the agent on the running machine. Its token works once, for a day.',
    { method: 'POST', path: path`/machines/${name}/agent`, body: {} },
    take,
  ),
});

export const dismiss = (name: string): Plan => ({
  title: `Dismiss the agent of ${name}`,
  did: () => `Dismissed the agent of ${name}`,
  verb: 'Dismiss',
  command: command('agent', 'dismiss', name),
  run: told('The credential of its agent is revoked.', { method: 'DELETE', path: path`/machines/${name}/agent` }),
  danger: 'The machine gets no further script until it enrolls again.',
});
