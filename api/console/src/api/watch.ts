// Follows changes. Revisions are the same on all nodes, so a stream that breaks goes on at any of them.

import { fromJson } from './json';
import { link } from './link.svelte';
import { pause, problemOf, send, type Query } from './request';
import type { Schema } from './types';

const AGAIN_MS = 500;
const REFUSED_MS = 5000;

export interface Watcher {
  query: Query & { kinds: string };
  /** Reads what exists, and returns the revision to go on from. It is called again if changes were missed. */
  load: (stopped: AbortSignal) => Promise<number>;
  take: (event: Schema['Event']) => void;
  /** Tells why changes do not arrive, or '' when they do. */
  tell?: (trouble: string) => void;
}

/** Watches until the returned function is called. */
export function watch(watcher: Watcher): () => void {
  const stop = new AbortController();
  void keep(watcher, stop.signal);
  return () => stop.abort();
}

async function keep({ query, load, take, tell }: Watcher, signal: AbortSignal) {
  let after: number | undefined;
  while (!signal.aborted) {
    let wait = AGAIN_MS;
    try {
      after ??= await load(signal);
      // A node without a quorum hears of no changes.
      if (link.health === 'ready') {
        const headers = { accept: 'text/event-stream' };
        const { body } = await send({ path: '/watch', query: { ...query, after }, headers, signal, isLong: true });
        tell?.('');
        for await (const { id, event, data } of messages(body)) {
          if (event === 'gone') after = undefined;
          else if (data) take(fromJson(data) as Schema['Event']);
          if (id) after = Number(id);
        }
      }
    } catch (error) {
      const { status, detail } = problemOf(error);
      if (status === 410) after = undefined;
      else if (status) {
        tell?.(detail);
        if (status < 500) wait = REFUSED_MS;
      }
    }
    if (!signal.aborted) link.doubt();
    await pause(wait);
  }
}

/** The server-sent events of a body. Nodes write each field on one line. */
async function* messages(body: Response['body']): AsyncGenerator<Record<string, string | undefined>> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let piece = await reader?.read(); piece?.value !== undefined; piece = await reader?.read()) {
    const blocks = (rest + piece.value).split('\n\n');
    rest = blocks.pop() ?? '';
    for (const block of blocks) {
      const fields = block.split('\n').map((line) => /^(\w+): ?(.*)$/s.exec(line)?.slice(1) ?? []);
      yield Object.fromEntries(fields) as Record<string, string>;
    }
  }
}
