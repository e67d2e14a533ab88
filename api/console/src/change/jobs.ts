// The plans for jobs and agents.

import { Refusal, call, path, problemOf, read, readAll, type Request } from '../api/request';
import type { Schema } from '../api/types';
import { FITS, FITS_ONE, type Job, type JobMachine, type Steering } from '../site/jobs';
import { command, exact, groupBy, line, some } from '../site/words';
import { whom } from './machines';
import { as, erasing, nothing, single, type Effect, type Plan, type Run } from './plan.svelte';

/** Which machines a job would overwrite, and which it leaves out. */
export const effectsOf = ({ plan = [], skipped = [] }: Job): Effect[] => [
  ...plan,
  ...skipped.map(({ machine, detail }): Effect => ({ machine, effect: 'skipped', detail })),
];

/** The label of the control for `skip_unavailable`. */
export const SKIP_UNAVAILABLE = 'Skip machines that are locked, busy or have no live agent';

type Order = Schema['NewJob'] | Schema['NewCommand'];

const targetsOf = ({ machines, skip }: Order) => machines.filter((name) => !skip?.includes(name));

const flagsOf = ({ at_once, skip_unavailable }: Order) => [
  ...(at_once ? ['--at-once', String(at_once)] : []),
  ...(skip_unavailable ? ['--skip-unavailable'] : []),
];

/** A node advises a job that is refused with `conflict` only to skip machines. */
function withControl(error: unknown): never {
  const { advice, ...problem } = problemOf(error);
  if (problem.code !== 'conflict' || !advice) throw error;
  const remedy = `To run it on the others, close this review and tick “${SKIP_UNAVAILABLE}”.`;
  throw new Refusal({ ...problem, detail: `${problem.detail}\n${remedy}` });
}

/** Orders a job. The write skips the machines that its review has skipped, and no others. */
async function place(path: string, body: Order, how: Run) {
  const { only } = how;
  const held = only && { skip_unavailable: false, skip: body.machines.filter((name) => !only.has(name)) };
  const job = await call<Job>(as({ method: 'POST', path, body: { ...body, ...held } }, how)).catch(withControl);
  const skipped = new Set(job.skipped?.map(({ machine }) => machine));
  const done = body.machines.filter((name) => !skipped.has(name));
  return { ...nothing(), done, job, effects: effectsOf(job), warnings: job.warnings ?? [] };
}

/** Nobody can type several lines at a prompt. */
const secretFlag = (name: string, value: string) =>
  value.includes('\n') ? ['--param-file', `${name}=${name}.txt`] : ['--param-ask', name];

export function order(body: Schema['NewJob'], isSecure: (param: string) => boolean, then: (job: Job) => void): Plan {
  const { run, params = {}, tolerate, power } = body;
  const machines = targetsOf(body);
  const words = [
    'run',
    run,
    ...machines,
    ...Object.entries(params).flatMap(([name, value]) =>
      isSecure(name) ? secretFlag(name, line(value)) : ['--param', `${name}=${line(value)}`],
    ),
    ...flagsOf(body),
    ...(tolerate ? ['--tolerate', String(tolerate)] : []),
    ...(power ? ['--power'] : []),
  ];
  let job: Job;
  async function submit(how: Run) {
    // A task that destroys but erases no whole disk has no digest. Its script gets only the disks of the review, too.
    const withDigest = new Set(how.reviewed?.filter(({ digest }) => digest).map(({ machine }) => machine));
    const shown = how.isDry ? [] : (job.preview ?? []).filter((it) => it.disks?.length && !withDigest.has(it.machine));
    const disks = Object.fromEntries(shown.map((it) => [it.machine, it.disks]));
    const outcome = await place('/jobs', { ...body, disks }, how);
    job = outcome.job;
    const destroying = [...new Set(job.steps.filter((it) => it.destroys).map((it) => it.name))];
    return {
      ...outcome,
      warnings: [
        ...(job.steps.some((it) => it.disrupts) ? ['It takes machines out of service for a time.'] : []),
        ...outcome.warnings,
      ],
      danger: destroying.length ? `This destroys data, and cannot be undone: ${some(destroying)}.` : undefined,
    };
  }
  return {
    title: `Run ${run} on ${whom(machines)}`,
    did: (done) => `Started job ${job.id} on ${whom(done)}`,
    verb: 'Run',
    verbForSeveral: 'Run on',
    command: command(...words),
    run: erasing(submit, () => command(...words, '--reinstall')),
    after: () => then(job),
  };
}

export function exec(body: Schema['NewCommand'], then: (job: Job) => void): Plan {
  const machines = targetsOf(body);
  let job: Job;
  return {
    title: `Run a command on ${whom(machines)}`,
    did: (done) => `Started job ${job.id} on ${whom(done)}`,
    verb: 'Run',
    verbForSeveral: 'Run on',
    command: command('exec', ...machines, ...flagsOf(body), '--', ...body.command),
    async run(how) {
      const outcome = await place('/exec', body, how);
      job = outcome.job;
      return outcome;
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

/** What a decision is called. To the API, taking a machine out is a `cancel` that names it. */
function wordsFor({ id }: Job, action: Steering, isOfStep: boolean, machine?: string) {
  const { verb, past, about } = DECISIONS[action];
  if (action === 'cancel' && machine) {
    return {
      title: `Take ${machine} out of job ${id}`,
      did: () => `Took ${machine} out of job ${id}`,
      verb: 'Take it out',
      about: `The job goes on for its other machines. ${about}`,
    };
  }
  const what = `${isOfStep ? 'a step of ' : ''}job ${id}${machine ? ` for ${machine}` : ''}`;
  return {
    title: `${verb} ${what}`,
    did: () => `${past} ${what}`,
    verb: action === 'cancel' ? 'Cancel the job' : verb,
    about,
  };
}

/** Says something about a job, or about one machine of it. */
export function steer(job: Job, action: Steering, machine?: string): Plan {
  const start = `/jobs/${job.id}`;
  const fits = machine ? FITS_ONE : FITS;
  const phases = action === 'pause' || action === 'resume' || action === 'cancel' ? undefined : fits[action];
  const { about, ...words } = wordsFor(job, action, Boolean(phases), machine);
  let meant: JobMachine[] = [];
  return {
    ...words,
    command: command('jobs', action, String(job.id), ...(machine ? [machine] : [])),
    async run(how) {
      // The write names the machines of the review. One that has come to ask or failed since is not meant.
      if (how.isDry && phases)
        meant = (await readAll<JobMachine>(`${start}/machines`, { machine, phase: phases.join() })).items;
      const machines = machine ? [machine] : meant.map((it) => it.machine);
      const isMoot = phases && !meant.length;
      if (isMoot) return { ...nothing(), unchanged: [machine ?? `job ${job.id}`] };
      const steered = await call<Job>(as({ method: 'POST', path: `${start}/steer`, body: { action, machines } }, how));
      const steps = groupBy(meant, (it) => `Step ${it.step + 1}, \`${job.steps[it.step]?.name}\`,`);
      const again = action === 'retry' ? meant : [];
      const wasInterrupted = again.some((run) => run.phase === 'interrupted');
      return {
        ...nothing(),
        done: [String(job.id)],
        basis: how.isDry && (await read('/jobs/{key}', { $: String(job.id) })).phase,
        notes: [...steps.map(([step, runs]) => `${step} on ${some(runs.map((it) => it.machine))}`), about],
        warnings: [
          ...(steered.warnings ?? []),
          ...(wasInterrupted ? ['A step that was interrupted may have run, wholly or in part.'] : []),
        ],
        danger: again.some((it) => job.steps[it.step]?.destroys) ? 'The step destroys data.' : undefined,
      };
    },
    danger:
      action === 'cancel'
        ? `Scripts that are running${machine ? ` on ${machine}` : ''} are stopped, unless their tasks are \`unstoppable\`.`
        : undefined,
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

/** A write for the agent of a machine. Its review says which agent that is. */
const ofAgent =
  (name: string, request: Omit<Request, 'path'>, note: string, take?: (answer: unknown) => void) =>
  async (how: Run) => {
    const write = single(name, { ...request, path: path`/machines/${name}/agent` }, take);
    if (!how.isDry) return write(how);
    const [outcome, agent] = await Promise.all([write(how), read('/machines/{key}/agent', { $: name })]);
    const enrolled = Object.entries({ 'its OS': agent.enrolled_at, memory: agent.enrolled_in_memory_at });
    const agents = enrolled.flatMap(([where, at]) => (at ? `An agent in ${where} has enrolled on ${exact(at)}.` : []));
    return { ...outcome, changes: [], notes: [...agents, note] };
  };

export const enroll = (name: string, take: (invitation: Schema['Invitation']) => void): Plan => ({
  title: `Make the enroll command for ${name}`,
  did: () => `Made the enroll command for ${name}`,
  verb: 'Make the command',
  command: command('machines', 'enroll', name),
  run: ofAgent(
    name,
    { method: 'POST', body: {} },
    'The command installs the agent on the running machine. Its token works once, for a day.',
    (answer) => take(answer as Schema['Invitation']),
  ),
});

export const dismiss = (name: string): Plan => ({
  title: `Dismiss the agent of ${name}`,
  did: () => `Dismissed the agent of ${name}`,
  verb: 'Dismiss',
  command: command('agent', 'dismiss', name),
  run: ofAgent(name, { method: 'DELETE' }, 'The credential of its agent is revoked.'),
  danger: 'The machine gets no further script until it enrolls again.',
});
