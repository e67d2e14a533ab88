// Reads something for a page, and reads it again when it may have changed. The old answer stays meanwhile.

import { untrack } from 'svelte';
import { link } from '../api/link.svelte';
import { pause, problemOf, type Refusal } from '../api/request';
import { live } from './live.svelte';
import { restAfter } from './rest';
import { session } from './session.svelte';

export interface Answer<T> {
  readonly value: T | undefined;
  /** Why the last read has failed. `value` is then old. */
  readonly problem: Refusal['problem'] | undefined;
  readonly readAt: number;
}

interface Freshness {
  /** Kinds of events, or UUIDs of machines. */
  on?: string[] | (() => string[]);
  /** For what no event tells. */
  everyMs?: number;
  /** The least time between two reads. */
  restMs?: number;
  /** Whether a read costs more on a large site. The rest then grows with it. */
  isCostly?: boolean;
  /** Whether the answer stays while another question is asked, as under a search field. */
  keeps?: boolean;
}

/**
 * `ask` returns the function that reads, or nothing if there is nothing to read. The state that `ask` itself uses
 * is the question: when it changes, the answer is read anew.
 */
export function query<T>(ask: () => (() => Promise<T>) | false | undefined | '', freshness: Freshness = {}): Answer<T> {
  const { on = [], everyMs, restMs = 300, isCostly, keeps } = freshness;
  let value = $state.raw<T>();
  let problem = $state.raw<Refusal['problem']>();
  let readAt = $state(0);
  let refresh = () => {};
  let endRest = () => {};

  $effect(() => {
    const read = ask();
    if (!keeps || !read) [value, problem] = [undefined, undefined];
    let [isOver, isBusy, isDue] = [false, false, false];
    refresh = async () => {
      isDue = true;
      if (isBusy || !read || session.hasEnded) return;
      for (isBusy = true; isDue && !isOver;) {
        isDue = false;
        const written = new Promise<void>((resolve) => (endRest = resolve));
        const begun = Date.now();
        let rest = restMs;
        try {
          const answer = await read();
          if (isCostly) rest = restAfter(Date.now() - begun, restMs);
          if (!isOver) [value, problem, readAt] = [answer, undefined, Date.now()];
        } catch (error) {
          if (!isOver) problem = problemOf(error);
          // What is deleted or forbidden is not old, but gone.
          if (!isOver && [403, 404].includes(problemOf(error).status ?? 0)) value = undefined;
        }
        await Promise.all([pause(restMs), Promise.race([pause(rest), written])]);
      }
      isBusy = false;
    };
    untrack(refresh);
    const timer = everyMs && setInterval(() => document.hidden || refresh(), everyMs);
    return () => ((isOver = true), clearInterval(timer));
  });

  // Whoever has changed something must see it, however slow the last read was.
  const ownWrites = $derived(live.changes(['own']));
  $effect(() => {
    void ownWrites;
    return () => endRest();
  });

  const cause = $derived(
    [
      live.changes(['own', ...(typeof on === 'function' ? on() : on)]),
      link.origin,
      link.health,
      session.hasEnded,
    ].join(),
  );
  let first = true;
  $effect(() => {
    void cause;
    if (!first) untrack(refresh);
    first = false;
  });

  return {
    get value() {
      return value;
    },
    get problem() {
      return problem;
    },
    get readAt() {
      return readAt;
    },
  };
}
