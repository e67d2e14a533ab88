// Every change is a plan. `Review.svelte` shows what it would do and its command line, and only then carries it out.

import { plainly } from '../api/plainly';
import { Refusal, call, problemOf, type Query, type Request } from '../api/request';
import type { Schema } from '../api/types';
import { session } from '../site/session.svelte';
import { number } from '../site/words';

/** The most objects of one bulk request, and how many single requests run at a time. */
const PIECE = 256;
const AT_ONCE = 8;

/** Nodes skip machines that are in maintenance or retired only if a request has a condition. This one fits all. */
export const SELECTION = 'name~*';

export type Effect = Schema['PlannedMachine'];

/** Whether a machine loses an OS or other known data. */
export const showsLoss = (effects: Effect[] = []) =>
  effects.some(({ effect }) => effect === 'loses_os' || effect === 'loses_data');

export interface Outcome {
  changes: Schema['Difference'][];
  warnings: string[];
  /** The keys of what is changed, and of what already is as it should be. */
  done: string[];
  unchanged: string[];
  refused: { key: string; reason: string; code?: string; field?: string }[];
  /** Those of `done` for which the work that was ordered has failed at once. */
  failed?: string[];
  /** Which machines lose an OS or data, which are new, and which are skipped. */
  effects?: Effect[];
  /** What would happen, where there is no difference to show. It must not depend on the present time. */
  notes?: string[];
  /** What the review relies on, and no dry run shows. If it changes, the review opens again. */
  basis?: unknown;
  /** The job that would be ordered. */
  job?: Schema['Job'];
  /** Those of the warnings that say who loses something. */
  hurts?: string[];
  /** What it destroys, if only the dry run can tell. */
  danger?: string;
  /** The command line, if the dry run shows that it needs other words. */
  command?: string;
}

export interface Run {
  isDry: boolean;
  /** Also if templates no longer render. */
  force: boolean;
  /** The machines that may be harmed although they are in use. */
  overridden?: string[];
  /** The keys that the review has shown as changed. No other one is written, whatever has happened since. */
  only?: Set<string>;
  /** The plan that the review has shown. */
  reviewed?: Effect[];
  /** A revision from before the review. A write is refused if its objects have changed since. */
  since?: number;
  /** Whether its requests may erase data. `erasing` turns it on. */
  canErase?: boolean;
}

/** The ticked rows that a plan is for. */
export interface Choice {
  /** Those that the filter of the list does not show. */
  outside: string[];
  /** Called once anything is written, so that they do not join the next plan. */
  clear: () => void;
}

export interface Plan {
  title: string;
  /** Says what has happened, given the keys that were written. What the cluster does later is only requested. */
  did: (done: string[], failed?: string[]) => string;
  /** The word on its button. */
  verb: string;
  /** The words before a count, if they are others: "Run on". */
  verbForSeveral?: string;
  command: string;
  run: (how: Run) => Promise<Outcome>;
  /** What it counts, if not machines. */
  unit?: string;
  /** What speaks against it, beside what the nodes say. */
  doubts?: string[];
  /** What it destroys, if anything. */
  danger?: string;
  /** Whether its command takes `--force`. */
  takesForce?: boolean;
  choice?: Choice;
  after?: () => void;
}

export const review = new (class {
  plan = $state.raw<Plan>();
  /** What was done last, to say so. */
  done = $state.raw<{ text: string; tone: 'good' | 'failed' }>();
  /** A list sets this if all plans of its page are for its ticked rows. */
  choice: (() => Choice) | undefined;
})();

session.onLeave(() => {
  review.plan = undefined;
  review.done = undefined;
});

export const propose = (plan: Plan) => void (review.plan = { choice: review.choice?.(), ...plan });

/** What a plan has done, and how many of those that it was for it has left out. */
export function summary({ did }: Plan, shown: Outcome, written: Outcome): string {
  const leftOut = {
    skipped: shown.effects?.filter(({ effect }) => effect === 'skipped').map(({ machine }) => machine),
    refused: [...shown.refused, ...written.refused].map(({ key }) => key),
    unchanged: [...shown.unchanged, ...written.unchanged],
  };
  const others = Object.entries(leftOut).flatMap(([why, keys]) =>
    keys?.length ? `${number(new Set(keys).size)} ${why}` : [],
  );
  return [written.done.length ? did(written.done, written.failed) : 'Nothing was changed', ...others].join('; ');
}

export const nothing = (): Outcome => ({ changes: [], warnings: [], done: [], unchanged: [], refused: [] });

/** The digest of no plan. Without any digest, nodes would accept every plan. */
const ERASES_NOTHING = 'none';

/** A dry run accepts the loss of data, in order to show it. A write accepts only what its review has shown. */
function consentOf({ isDry, canErase, reviewed = [] }: Run): Query {
  if (isDry) return { reinstall: canErase || undefined };
  const digests = new Set(reviewed.flatMap(({ digest }) => digest ?? []));
  return { reinstall: showsLoss(reviewed) || undefined, reviewed: [...digests].join() || ERASES_NOTHING };
}

/** A request as a dry run or a real one, forced or not. */
export const as = (request: Request, how: Run): Request => ({
  ...request,
  path: (how.isDry ? '/dry-run' : '') + request.path,
  query: {
    ...request.query,
    force: how.force || undefined,
    override_in_use: how.overridden?.join() || undefined,
    unchanged_since: how.since,
    ...consentOf(how),
  },
});

/** Lets the dry run of an action show the data that it would erase. `reinstalling` gives its command line if data is lost. */
export function erasing(run: Plan['run'], reinstalling?: (machines: string[]) => string): Plan['run'] {
  return async (how) => {
    const outcome = await run({ ...how, canErase: true });
    return { ...outcome, command: showsLoss(outcome.effects) ? reinstalling?.(outcome.done) : undefined };
  };
}

interface Told {
  warnings?: string[] | null;
  trial?: Schema['Trial'] | null;
}

export const warningsOf = ({ warnings, trial }: Told) => [
  ...(warnings ?? []),
  ...(trial?.warnings ?? []),
  ...(trial?.failures ?? []).map((it) => `machine \`${it.machine}\`: ${it.message}`),
];

/** Whether a request has got no decision, so that it says nothing about the plan. */
export const isFailure = ({ status = 0 }: Refusal['problem']) => status >= 500 || [401, 408, 429].includes(status);

/** One write. */
export const single = (key: string, request: Request, take?: (answer: unknown) => void) => async (how: Run) => {
  const answer = await call<Told & Partial<Schema['DryRun']>>(as(request, how));
  if (!how.isDry) take?.(answer);
  const changes = (how.isDry && answer.items) || [];
  // An apply has an answer of its own, which lists all its objects.
  const isAppliedAlready = changes.length > 0 && changes.every(({ result }) => String(result) === 'unchanged');
  const isSame = how.isDry && (answer.has_changes === false || isAppliedAlready);
  const hurts = how.isDry ? answer.hurts : undefined;
  const effects = how.isDry ? answer.plan : undefined;
  return {
    ...nothing(),
    changes,
    hurts,
    effects,
    warnings: warningsOf(answer),
    [isSame ? 'unchanged' : 'done']: [key],
  };
};

/** Adds the lists of an outcome to those of another one. */
export function addTo(outcome: Outcome, more: Outcome): Outcome {
  for (const list of ['changes', 'warnings', 'done', 'unchanged', 'refused', 'effects', 'hurts'] as const) {
    ((outcome[list] ??= []) as unknown[]).push(...(more[list] ?? []));
  }
  return outcome;
}

/** Two writes for one thing. `past` says what the first one has done, in case the second one is refused. */
export const inTurn = (key: string, first: Plan['run'], past: string, second: Plan['run']) => async (how: Run) => {
  const outcome = await first(how);
  const more = await second(how).catch((error: unknown) => {
    if (how.isDry || !outcome.done.length) throw error;
    throw new Refusal({ detail: `${past}, but the rest has failed: ${problemOf(error).detail}` });
  });
  const isChanged = addTo(outcome, more).done.length > 0;
  return { ...outcome, done: isChanged ? [key] : [], unchanged: isChanged ? [] : [key] };
};

/** One write for each key. One that is refused does not stop the others. */
export const each = (keys: string[], request: (key: string) => Request | Promise<Request>) => async (how: Run) => {
  const outcome = nothing();
  const left = keys.filter((it) => how.only?.has(it) ?? true);
  const work = async () => {
    for (let key = left.shift(); key !== undefined; key = left.shift()) {
      try {
        addTo(outcome, await single(key, await request(key))(how));
      } catch (error) {
        const problem = problemOf(error);
        if (how.isDry && isFailure(problem)) throw error;
        outcome.refused.push({ key, reason: problem.detail, code: problem.code, field: problem.field });
      }
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return outcome;
};

/** A bulk request for machines. It names them, and so never means more than the page has shown. */
export const bulk = (action: string, names: string[], change: object) => async (how: Run) => {
  const outcome = { ...nothing(), effects: [] as Effect[] };
  const where = names.length > 1 ? SELECTION : undefined;
  for (let left = names.filter((it) => how.only?.has(it) ?? true); left.length;) {
    const keys = left.slice(0, PIECE);
    const request = { method: 'POST', path: `/bulk/machines/${action}`, body: { select: { keys, where }, ...change } };
    // The digests of all machines would not fit into one URL.
    const reviewed = how.reviewed?.filter(({ machine }) => keys.includes(machine));
    let items;
    try {
      ({ items } = await call<Schema['BulkResult']>(as(request, { ...how, reviewed })));
    } catch (error) {
      // What is done already must be told.
      if (!outcome.done.length || how.isDry) throw error;
      outcome.refused.push(...left.map((key) => ({ key, reason: problemOf(error).detail })));
      break;
    }
    const again = items.filter((it) => it.outcome === 'left').map((it) => it.key);
    const isStuck = again.length === keys.length;
    for (const key of keys) {
      const item = items.find((it) => it.key === key);
      outcome.changes.push(...(item?.changes ?? []));
      outcome.warnings.push(...warningsOf(item ?? {}));
      if (item?.plan && how.isDry) outcome.effects.push(item.plan);
      if (item?.plan?.effect === 'skipped') {
        // The review has promised to change it.
        if (!how.isDry) outcome.refused.push({ key, reason: item.plan.detail });
      } else if (item?.outcome === 'done' || item?.outcome === 'unchanged') outcome[item.outcome].push(key);
      else if (item?.outcome !== 'left' || isStuck) {
        outcome.refused.push({
          key,
          reason: plainly(item?.reason ?? 'it no longer exists, or the node is too busy', item ?? {}),
          code: item?.code ?? undefined,
        });
      }
    }
    left = [...(isStuck ? [] : again), ...left.slice(PIECE)];
  }
  return outcome;
};
