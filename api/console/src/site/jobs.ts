// What the console says of jobs, of their machines and of their logs.

import type { Schema } from '../api/types';
import type { Tone } from './machine';
import { line, size } from './words';

export type Job = Schema['Job'];
export type JobMachine = Schema['JobMachine'];
export type Phase = JobMachine['phase'];
export type Steering = Schema['JobDecision']['action'];

type Look = { tone: Tone; word: string };

const JOB_PHASES: Record<Job['phase'], Look> = {
  running: { tone: 'busy', word: 'Running' },
  paused: { tone: 'late', word: 'Paused' },
  done: { tone: 'good', word: 'Done' },
  failed: { tone: 'failed', word: 'Failed' },
  cancelled: { tone: 'off', word: 'Cancelled' },
};

/** The state of a job. One that was cancelled goes on until its machines have done their `always` steps. */
export const lookOf = (job: Pick<Job, 'phase' | 'cleans_up'>): Look =>
  job.cleans_up ? { tone: 'late', word: 'Cleaning up' } : JOB_PHASES[job.phase];

/** Who does a step, when, and with which params of its own. */
export function notesOf(step: Job['steps'][number]): string[] {
  const notes = (step.when ?? []).map((it) => `when ${it}`);
  if (step.one) notes.unshift('only one machine');
  if (step.always) notes.push('also after a failure or a cancel');
  if (step.delegate_to) notes.push(`delegated to ${step.delegate_to}`);
  if (step.delegate_when) notes.push(`to one where ${step.delegate_when}`);
  for (const [name, value] of Object.entries(step.params ?? {})) notes.push(`${name}=${line(value)}`);
  return notes;
}

/** The phases of machines, and the outcomes of their attempts. */
export const LOOKS: Record<Phase | Schema['AttemptResult']['outcome'], Look> = {
  ...JOB_PHASES,
  interrupted: { tone: 'failed', word: 'Interrupted' },
  asking: { tone: 'late', word: 'Asking' },
  ready: { tone: 'busy', word: 'Ready' },
  waiting: { tone: 'busy', word: 'Waiting' },
  paused: { tone: 'off', word: 'Paused' },
  queued: { tone: 'off', word: 'Queued' },
  later: { tone: 'off', word: 'Later' },
  dropped: { tone: 'failed', word: 'Dropped' },
  skipped: { tone: 'off', word: 'Skipped' },
};

/** The order of a grid: machines that need a person, those that have a place, and all others. */
const RANKS: Phase[][] = [
  ['failed', 'interrupted', 'asking'],
  ['running', 'ready', 'waiting', 'paused'],
  ['queued', 'later', 'dropped', 'cancelled', 'done'],
];

/** The phases of the machines that each decision is about. */
export const FITS: Record<Exclude<Steering, 'pause' | 'resume'>, Phase[]> = {
  approve: ['asking'],
  retry: ['failed', 'interrupted'],
  skip: ['failed', 'interrupted'],
  cancel: RANKS.flat().filter((it) => !['dropped', 'cancelled', 'done'].includes(it)),
};

/** The phases that have machines, the most urgent first. */
export const tallyOf = ({ counts }: Pick<Job, 'counts'>) =>
  RANKS.flat().flatMap((phase) => (counts[phase] ? [{ phase, many: counts[phase], ...LOOKS[phase] }] : []));

/** The phases in which a decision fits a machine that is named. Its step can also be skipped before it has begun. */
export const FITS_ONE: typeof FITS = { ...FITS, skip: [...FITS.skip, 'ready'] };

/** What can be said about a whole job now. */
export function decisionsOf(job: Pick<Job, 'phase' | 'counts'>): Steering[] {
  if (job.phase !== 'running' && job.phase !== 'paused') return [];
  const due = (['approve', 'retry', 'skip'] as const).filter((it) => FITS[it].some((phase) => job.counts[phase]));
  return [...due, job.phase === 'paused' ? 'resume' : 'pause', 'cancel'];
}

/** The state of one step of a machine. Nothing if the machine has not come to it. */
export function cellOf(run: JobMachine, step: number): Look | undefined {
  if (step === run.step && run.phase !== 'done') return LOOKS[run.phase];
  const last = run.results.findLast((it) => it.step === step);
  return last && LOOKS[last.outcome];
}

/** The scripts that a machine was given for a step, the oldest first. */
export const attemptsOf = (run: JobMachine, step: number) => [
  ...new Set([...run.results, run].flatMap((it) => (it.step === step && it.attempt != null ? [it.attempt] : []))),
];

type List = (query: { phase: string; after?: string; limit: number }) => Promise<{ items: JobMachine[] }>;

/** One page of a grid. Nodes sort by name, so each rank is a request. `from` is the `next` of the page before. */
export async function gridPage(list: List, most: number, only = '', from = '') {
  const [, first = '0', name] = /^(\d):(.*)$/.exec(from) ?? [];
  // A machine can change its rank between two requests.
  const found = new Map<string, { run: JobMachine; rank: number }>();
  for (const [rank, phases] of RANKS.entries()) {
    const phase = phases.filter((it) => !only || it === only).join();
    if (!phase || rank < Number(first) || found.size > most) continue;
    const { items } = await list({ phase, after: rank === Number(first) ? name : undefined, limit: most + 1 });
    for (const run of items) found.set(run.uuid, { rank, ...found.get(run.uuid), run });
  }
  const shown = [...found.values()].slice(0, most);
  const last = found.size > most ? shown.at(-1) : undefined;
  return { items: shown.map((it) => it.run), next: last && `${last.rank}:${last.run.machine}` };
}

/** More characters than a stored log has. Only a script that is running can exceed them. */
export const LOG_MAX = 5 << 20;

/** A log with one more piece. */
export function withPiece(text: string, piece: Pick<Schema['JobLog'], 'text' | 'left_out'>): string {
  const whole = text + (piece.left_out ? `\n[${size(piece.left_out)} are not kept]\n` : '') + piece.text;
  return whole.length > LOG_MAX ? `[The beginning is not shown]\n${whole.slice(-LOG_MAX / 2)}` : whole;
}

type Needing = { name: string; needs?: string[] };
type Calling = { name: string; steps: { task?: string | null; workflow?: string | null }[] };

/** The params that a task needs, or the tasks of a workflow. */
export function needsOf(run: string, workflows: Calling[], tasks: Needing[]): string[] {
  // A set also visits what is added on the way.
  const called = new Set([run]);
  for (const name of called) {
    for (const step of workflows.find((it) => it.name === name)?.steps ?? [])
      called.add(step.task ?? step.workflow ?? '');
  }
  return [...new Set(tasks.filter((it) => called.has(it.name)).flatMap((it) => it.needs ?? []))];
}
