// Chooses the node that the page talks to. It asks that node each second whether it is ready, because an open
// connection to a paused or cut-off node shows nothing. If it is not, the page goes on at one that is.
//
// The page knows the API of its own version only, so during an upgrade it uses no node of another one.

import type { Schema } from './types';

const BEAT_MS = 1000;
const ANSWER_MS = 2000;

export interface Node {
  name: string;
  origin: string;
}

/**
 * `waiting`: the node answers, but is not ready, mostly for lack of a quorum.
 * `otherVersion`: the node answers, but the page is not made for it.
 */
type Health = 'ready' | 'waiting' | 'otherVersion' | 'silent';

const isLoopback = (url: string) => /^https:\/\/(127\.|localhost|\[::1\])/.test(url);

function members(): Node[] {
  const listed = document.querySelector<HTMLMetaElement>('meta[name=muster-nodes]')?.content ?? '';
  const nodes = [...listed.matchAll(/(\S+)=(\S+)/g)].map(([, name = '', origin = '']) => ({
    name,
    origin: origin.replace(/:443$/, ''),
  }));
  // To a browser on another host, the loopback address of a node is something else.
  return nodes.filter((it) => !isLoopback(it.origin) || isLoopback(location.origin));
}

class Link {
  readonly nodes = members();
  origin = $state(location.origin);
  /** The name of the node at `origin`. */
  name = $state('');
  health = $state<Health>('ready');
  /** What the node says if it is not ready. */
  why = $state('');
  lacksQuorum = $state(false);
  /** When a node was last ready. */
  readyAt = $state(Date.now());
  /** The other nodes that this browser could not reach when it last tried. */
  unreachable = $state.raw<Node[]>([]);
  /** The node that could serve another page, if only another version answers. */
  successor = $state.raw<Answer>();

  /** That of the node which has served the page. */
  #version: string | undefined;
  #leaving = new AbortController();
  #wake = () => {};
  #tellKnown = () => {};

  /** Is resolved when `health` is more than a guess. */
  readonly known = new Promise<void>((resolve) => (this.#tellKnown = resolve));

  /** Is aborted when the page leaves its present node. */
  get leaving(): AbortSignal {
    return this.#leaving.signal;
  }

  /** Says that a request has failed, so that the next beat comes at once. */
  doubt() {
    this.#wake();
  }

  async keep() {
    let misses = 0;
    for (let isFirst = true; ; isFirst = false) {
      const chosen = await this.#choose();
      const { health, why, lacksQuorum = false } = chosen;
      if (health === 'otherVersion') this.successor = chosen;
      else this.#use(chosen);
      misses = health === 'ready' ? 0 : misses + 1;
      // An election is over before the third beat, and is not worth a word.
      const isLasting = misses > (health === 'silent' ? 1 : 2);
      // But a page that is opened in an outage says so at once.
      if (misses === 0 || isLasting || (isFirst && health !== 'silent'))
        [this.health, this.why, this.lacksQuorum] = [health, why, lacksQuorum];
      this.#tellKnown();
      if (misses === 0) this.readyAt = Date.now();
      await new Promise<void>((resolve) => {
        this.#wake = misses === 0 ? resolve : () => {};
        setTimeout(resolve, BEAT_MS);
      });
    }
  }

  /** Finds out whether this browser could go on at the other nodes. Mostly their certificate prevents that. */
  async tryOthers() {
    const others = this.nodes.filter((it) => it.origin !== this.origin && it.name !== this.name);
    const answers = await Promise.all(others.map((it) => ask(it.origin, 5 * ANSWER_MS)));
    this.unreachable = others.filter((_, at) => answers[at]?.health === 'silent');
  }

  async #choose(): Promise<Answer> {
    const own = await this.#ask(this.origin);
    if (own.health === 'ready' || this.#version === undefined) return own;
    const origins = [...new Set([location.origin, ...this.nodes.map((it) => it.origin)])];
    const answers = origins.map(async (it) => (it === this.origin ? own : this.#ask(it)));
    const ready = answers.map(async (it) => ((await it).health === 'ready' ? it : Promise.reject(new Error())));
    return Promise.any(ready).catch(async () => nextBest(own, await Promise.all(answers)));
  }

  async #ask(origin: string): Promise<Answer> {
    const answer = await ask(origin, ANSWER_MS);
    this.#version ??= answer.version;
    return answer.health === 'silent' || answer.version === this.#version
      ? answer
      : { ...answer, health: 'otherVersion' };
  }

  #use(answer: Answer) {
    this.name = answer.name || this.name;
    if (answer.origin === this.origin) return;
    const left = this.#leaving;
    [this.origin, this.#leaving] = [answer.origin, new AbortController()];
    left.abort();
  }
}

/** The answer that helps most, if no node is ready for this page. */
function nextBest(own: Answer, all: Answer[]): Answer {
  const waiting = [own, ...all].filter((it) => it.health === 'waiting');
  // A drained node still works, and somebody may want to end its drain.
  const drained = waiting.find((it) => it.isOnlyDrained);
  if (drained) return { ...drained, health: 'ready', why: '' };
  const successors = all.filter((it) => it.health === 'otherVersion');
  return successors.find((it) => !it.why) ?? waiting[0] ?? successors[0] ?? own;
}

interface Answer {
  origin: string;
  health: Health;
  why: string;
  name: string;
  version?: string;
  lacksQuorum?: boolean;
  isOnlyDrained?: boolean;
}

async function ask(origin: string, patience: number): Promise<Answer> {
  try {
    const signal = AbortSignal.timeout(patience);
    const answer = await fetch(`${origin}/healthz`, { signal, credentials: 'omit', cache: 'no-store' });
    const { not_ready: why, only_draining, no_quorum } = (await answer.json()) as Schema['Health'];
    const name = answer.headers.get('muster-node');
    return {
      origin,
      health: answer.ok && !why ? 'ready' : 'waiting',
      why: why ?? '',
      name: name ?? '',
      version: answer.headers.get('muster-version') ?? '',
      lacksQuorum: no_quorum,
      isOnlyDrained: only_draining,
    };
  } catch {
    return { origin, health: 'silent', why: '', name: '' };
  }
}

export const link = new Link();
