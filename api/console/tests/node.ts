// Lets plans run without a browser, against a node that a test plays. Import it before the console's modules.

import { afterEach, vi } from 'vitest';

const plain = (value: unknown) => value;
vi.stubGlobal('$state', Object.assign(plain, { raw: plain }));
vi.mock('../src/api/link.svelte', () => ({ link: { origin: '', health: 'ready' } }));
vi.mock('../src/site/session.svelte', () => ({ session: { onLeave: () => {}, may: () => true } }));
afterEach(() => vi.restoreAllMocks());

export const DRY = { isDry: true, force: false };
export const WRITE = { isDry: false, force: false };

/** Gives these answers in turn, and then the last one again. Returns the query and the body of each request. */
export function answering(...answers: object[]) {
  const queries: Record<string, string>[] = [];
  const bodies: unknown[] = [];
  vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, request) => {
    const answer = answers[queries.length] ?? answers.at(-1);
    queries.push(Object.fromEntries(new URLSearchParams(String(url).split('?')[1])));
    bodies.push(request?.body && JSON.parse(request.body as string));
    return Response.json(answer);
  });
  return { queries, bodies };
}
