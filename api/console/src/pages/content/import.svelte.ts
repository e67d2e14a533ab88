// The upload of an ISO. It goes on while other pages are open.

import { call, problemOf } from '../../api/request';
import type { Schema } from '../../api/types';
import { digest, upload } from '../../api/upload';
import { session } from '../../site/session.svelte';

class Import {
  file = $state.raw<File>();
  stage = $state<'Reading' | 'Uploading' | 'Recognising' | 'stopped' | 'done'>('done');
  bytes = $state(0);
  problem = $state('');
  /** Whether the nodes have refused the file itself, so that another try is of no use. */
  isRefused = $state(false);
  recognised = $state.raw<Schema['Recognised']>();
  #sum = '';
  /** The path of its artifact, once the nodes have it. */
  stored = '';
  #stop = new AbortController();

  constructor() {
    addEventListener('beforeunload', (event) => this.isRunning && event.preventDefault());
    session.onLeave(() => this.begin());
  }

  get isRunning() {
    return this.stage !== 'stopped' && this.stage !== 'done';
  }

  begin(file?: File) {
    this.#stop.abort();
    [this.file, this.#sum, this.stored, this.recognised, this.problem, this.stage] = [
      file,
      '',
      '',
      undefined,
      '',
      'done',
    ];
    void this.resume();
  }

  stop() {
    this.#stop.abort();
    this.stage = 'stopped';
  }

  /** Does what is left. With `system`, the ISO is taken for that one. */
  async resume(system?: string) {
    const { file } = this;
    const { signal } = (this.#stop = new AbortController());
    const progress = (bytes: number) => (this.bytes = bytes);
    if (!file) return;
    try {
      [this.stage, this.problem, this.isRefused] = ['Reading', '', false];
      this.#sum ||= await digest(file, progress, signal);
      // With this form of a path, `muster media remove` deletes the file together with its medium.
      const artifact = `media/uploads/${this.#sum.slice(0, 12)}/${file.name.replace(/[^\w.]/g, '-').replace(/^\W/, '_')}`;
      this.stage = 'Uploading';
      if (!this.stored) await upload(file, artifact, this.#sum, progress, signal);
      [this.stored, this.stage] = [artifact, 'Recognising'];
      const body = { artifact, system } satisfies Schema['UploadedIso'];
      this.recognised = await call({ method: 'POST', path: '/uploads/recognise', body, signal, isLong: true });
      this.stage = 'done';
    } catch (error) {
      const { detail, code } = problemOf(error);
      if (!signal.aborted) [this.stage, this.problem, this.isRefused] = ['stopped', detail, code === 'invalid'];
    }
  }
}

export const isoImport = new Import();
