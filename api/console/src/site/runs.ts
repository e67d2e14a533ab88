// Which machines are in a job. Events tell each change of a phase, but not the machines of a new job: these are read.

import type { Schema } from '../api/types';
import { FITS } from './jobs';
import type { Run } from './machine';

/** So many jobs are read at a time. Rules order one job for each machine that they accept. */
const AT_ONCE = 4;

/** How long a job that could not be read is left alone. */
const AGAIN_MS = 5000;

const OPEN_PHASES = FITS.cancel;

type Listed = Pick<Schema['JobMachine'], 'uuid' | 'phase'>;

/** Reads the machines of a job that have one of these phases. A job that is hidden or deleted has none. */
export type ReadJob = (job: number, phases: string) => Promise<{ items: Listed[]; revision: number }>;

export class Runs {
  /** The names of the open jobs. */
  #names = new Map<number, string>();
  /** By UUID. A run that has ended stays, so that an older answer does not bring it back. */
  #latest = new Map<string, Pick<Run, 'job' | 'phase'> & { revision: number }>();
  #unread: number[] = [];
  #readers = 0;
  readonly #readJob: ReadJob;
  readonly #tell: (uuid: string) => void;

  /** `tell` gets the UUID of each machine whose run may have changed. */
  constructor(readJob: ReadJob, tell: (uuid: string) => void) {
    this.#readJob = readJob;
    this.#tell = tell;
  }

  of(uuid: string): Run | undefined {
    const run = this.#latest.get(uuid);
    if (!run || !OPEN_PHASES.includes(run.phase)) return undefined;
    return { job: run.job, phase: run.phase, name: this.#names.get(run.job) };
  }

  /** Takes a job from a list or an event. It returns when there is nothing left to read, or others read it. */
  async takeJob({ id, name, phase }: Pick<Schema['Job'], 'id' | 'name' | 'phase'>) {
    // Each machine of a job that ends has had an event of its own.
    if (phase !== 'running' && phase !== 'paused') return void this.#names.delete(id);
    if (this.#names.has(id)) return;
    this.#names.set(id, name);
    await this.#read(id);
  }

  takeRun(job: number, { uuid, phase }: Listed, revision: number) {
    if (revision < (this.#latest.get(uuid)?.revision ?? 0)) return;
    this.#latest.set(uuid, { job, phase, revision });
    this.#tell(uuid);
  }

  /** Reads no more. */
  stop() {
    this.#names.clear();
  }

  async #read(wanted: number) {
    this.#unread.push(wanted);
    if (this.#readers >= AT_ONCE) return;
    this.#readers += 1;
    for (let job = this.#unread.shift(); job !== undefined; job = this.#unread.shift()) {
      if (this.#names.has(job)) await this.#readOne(job);
    }
    this.#readers -= 1;
  }

  async #readOne(job: number) {
    try {
      const { items, revision } = await this.#readJob(job, OPEN_PHASES.join());
      for (const item of items) this.takeRun(job, item, revision);
    } catch {
      setTimeout(() => void this.#read(job), AGAIN_MS);
    }
  }
}
