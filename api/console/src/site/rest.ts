// How long a page rests before it repeats a read that makes a node look through all leases or all machines.

/** So an open page takes at most a twentieth of a core. Nodes that are busy answer later, and so are asked less. */
const TIMES_THE_READ = 20;

/** One slow answer must not leave a page old for long. */
const REST_MAX_MS = 60_000;

export const restAfter = (tookMs: number, leastMs: number) =>
  Math.max(leastMs, Math.min(tookMs * TIMES_THE_READ, REST_MAX_MS));

/** A function that does costly work at once, or after the rest that follows the last time. Calls meanwhile count as one. */
export function paced(work: () => Promise<void>, restMs: () => number): () => void {
  let [isBusy, isDue] = [false, false];
  return async () => {
    isDue = true;
    if (isBusy) return;
    for (isBusy = true; isDue;) {
      isDue = false;
      const begun = Date.now();
      await work();
      // The work may cost a node more than its answer suggests, but somebody is waiting for the next one.
      await new Promise((resolve) => setTimeout(resolve, restMs() + 2 * (Date.now() - begun)));
    }
    isBusy = false;
  };
}
