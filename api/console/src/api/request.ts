// Sends requests to the node that `link` has chosen, and again to the next one if that node fails.

import { fromJson, toJson } from './json';
import { link } from './link.svelte';
import { plainly } from './plainly';
import type { Answers, Schema } from './types';

/** How long a request is tried again, and how long one try may take. */
const RETRY_MS = 15_000;
const TRY_MS = 60_000;
const PAUSE_MS = 300;

/** The requests that make a node read a foreign file. */
const READS_FILE = /^(\/dry-run)?\/(import\/machines|uploads\/recognise)$/;

export type Query = Record<string, string | number | boolean | null | undefined>;

export interface Request {
  method?: string;
  /** Below `/api/v1`, unless `atRoot` is set. */
  path: string;
  atRoot?: boolean;
  query?: Query;
  headers?: Record<string, string>;
  /** JSON, unless `headers` has a content type. */
  body?: unknown;
  signal?: AbortSignal;
  /** Whether it may take any time, as streams and uploads do. */
  isLong?: boolean;
}

/** A node has refused a request, or none has answered. */
export class Refusal extends Error {
  readonly problem: Partial<Schema['Problem']> & { detail: string };

  constructor(problem: Refusal['problem']) {
    super(problem.detail);
    this.problem = problem;
  }
}

export const problemOf = (error: unknown): Refusal['problem'] =>
  error instanceof Refusal ? error.problem : { detail: error instanceof Error ? error.message : String(error) };

/** The session sets both. */
export const credentials = { token: '', onRefused: () => {} };

export const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** A path with keys in it. A key may have slashes. */
export const path = (parts: TemplateStringsArray, ...keys: string[]) =>
  String.raw(parts, ...keys.map((key) => key.split('/').map(encodeURIComponent).join('/')));

/** The answer to a request, whatever its body is. */
export async function send(request: Request): Promise<Response> {
  return attempt(request, async (answer) => answer);
}

/** The JSON or the text of the answer to a request. */
export async function call<T = unknown>(request: Request): Promise<T> {
  return attempt(request, async (answer) => {
    const isJson = answer.headers.get('content-type')?.includes('json');
    const text = await answer.text();
    return (isJson ? fromJson(text) : text) as T;
  });
}

/** Reads a path of the OpenAPI document. `key` takes the place of the part in braces. */
export function read<P extends keyof Answers>(template: P, query: Query & { $?: string } = {}): Promise<Answers[P]> {
  const { $: key = '', ...rest } = query;
  return call({ path: template.replace(/\{\w+\}/, () => path`${key}`), query: rest });
}

interface Page<T> {
  items: T[];
  next?: string | null;
  revision?: number;
}

/** The items of all pages, up to `most`, and the revision of the first page. */
export async function readAll<T>(list: string, query: Query = {}, most = Infinity) {
  let page = await call<Page<T>>({ path: list, query: { limit: 5000, ...query } });
  const { revision = 0, items } = page;
  while (page.next && items.length < most) {
    page = await call<Page<T>>({ path: list, query: { limit: 5000, ...query, after: page.next } });
    items.push(...page.items);
  }
  return { items, revision, isWhole: !page.next };
}

async function attempt<T>(request: Request, take: (answer: Response) => Promise<T>): Promise<T> {
  if (link.health === 'otherVersion')
    throw new Refusal({ status: 503, detail: 'no node with the version of this page is ready' });
  const { method = 'GET', body, signal } = request;
  const token = credentials.token;
  const headers = new Headers({ accept: 'application/json', ...request.headers });
  if (token && !request.atRoot && !headers.has('authorization')) headers.set('authorization', `Bearer ${token}`);
  const isJson = body !== undefined && !headers.has('content-type');
  if (isJson) headers.set('content-type', 'application/json');
  // With the same key, the cluster carries a write out once, however many nodes get it.
  if (method !== 'GET' && !request.atRoot) headers.set('idempotency-key', crypto.randomUUID());
  const begun = Date.now();
  // All nodes run the same code, so a request that has ended one would end the next. One death may be chance.
  let breaksLeft = READS_FILE.test(request.path) ? 1 : 2;
  let brokeAt = 0;
  for (;;) {
    // A node that has not been seen since the last break is the one that is gone.
    const wasAlive = link.readyAt > brokeAt;
    const signals = [link.leaving, signal, request.isLong ? undefined : AbortSignal.timeout(TRY_MS)];
    let problem: Refusal['problem'];
    try {
      const answer = await fetch(url(request), {
        method,
        headers,
        body: isJson ? toJson(body) : (body as BodyInit | undefined),
        // A refusal would otherwise make the browser ask for a password.
        credentials: 'omit',
        cache: 'no-store',
        signal: AbortSignal.any(signals.filter((it) => it !== undefined)),
      });
      if (answer.ok) return await take(answer);
      const said = (await answer.json().catch(() => ({}))) as Partial<Schema['Problem']>;
      problem = { status: answer.status, detail: `the node answers ${answer.status}`, ...said };
      problem.detail = plainly(problem.detail, said);
    } catch (error) {
      if (signal?.aborted) throw error;
      const doubt =
        method === 'GET' || request.path.startsWith('/dry-run') ? '' : '; it is not known whether this was done';
      problem = { status: 503, detail: `no node answers${doubt}` };
      // Only a failed connection is a TypeError. A node that was slow or was left is not.
      if (error instanceof TypeError && wasAlive) {
        brokeAt = Date.now();
        breaksLeft -= 1;
      }
      if (breaksLeft === 0) {
        problem.detail = `the connection broke; the request is not sent again, because it may crash nodes${doubt}`;
      }
    }
    const isSession = token === credentials.token && headers.get('authorization') === `Bearer ${token}`;
    if (problem.status === 401 && isSession) credentials.onRefused();
    const mayPass = (problem.status === 503 || problem.status === 504) && link.health === 'ready';
    if (!mayPass || breaksLeft === 0 || Date.now() - begun > RETRY_MS) throw new Refusal(problem);
    link.doubt();
    await pause(PAUSE_MS);
  }
}

function url({ method = 'GET', path, atRoot, query = {} }: Request): string {
  const isLocal = method === 'GET' && !atRoot && link.health !== 'ready';
  const all = Object.entries({ ...query, consistency: isLocal ? 'local' : undefined });
  const set = all.flatMap(([name, value]) => (value == null || value === '' ? [] : [[name, String(value)]]));
  const search = new URLSearchParams(set).toString();
  return `${link.origin}${atRoot ? '' : '/api/v1'}${path}${search && `?${search}`}`;
}
