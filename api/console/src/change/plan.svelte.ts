// Every change is a plan. `Review.svelte` shows what it would do and its command line, and only then carries it out.

import { Refusal, call, problemOf, type Query, type Request } from '../api/request';
import type { Schema } from '../api/types';
import { session } from '../site/session.svelte';
import { number } from '../site/words';

/** The most objects of one bulk request, and how many single requests run at a time. */
const PIECE = 256;
const AT_ONCE = 8;

/** Stands for a secret, in the answers of nodes and in command lines. */
export const SECRET = '<secure>';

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
  refused: { key: string; reason: string; code?: string }[];
  /** Which machines lose an OS or data, which are new, and which are skipped. */
  effects?: Effect[];
  /** What would happen, where there is no difference to show. */
  notes?: string[];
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
  did: (done: string[]) => string;
  /** The word on its button. */
  verb: string;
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
  done = $state('');
  /** A list sets this if all plans of its page are for its ticked rows. */
  choice: (() => Choice) | undefined;
})();

session.onLeave(() => {
  review.plan = undefined;
  review.done = '';
});

export const propose = (plan: Plan) => void (review.plan = { choice: review.choice?.(), ...plan });

/** What a plan has done, and how many of those that it was for it has left out. */
export function summary({ did }: Plan, shown: Outcome, written: Outcome): string {
  const leftOut = {
    skipped: shown.effects?.filter(({ effect }) => effect === 'skipped').length ?? 0,
    refused: shown.refused.length + written.refused.length,
    unchanged: shown.unchanged.length + written.unchanged.length,
  };
  const others = Object.entries(leftOut).flatMap(([why, many]) => (many ? `${number(many)} ${why}` : []));
  return [written.done.length ? did(written.done) : 'Nothing was changed', ...others].join('; ');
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

/** Nodes name the parameter of the API. The console has nothing like it, on purpose. */
const withGiveUpFlag = (detail: string) =>
  detail.replace(/`give_up=([^`]*)`/, '`--give-up $1` on the command line; the console gives up no disk');

/** Holds an action that can erase disks to its review. `reinstalling` gives its command line if data is lost. */
export function erasing(run: Plan['run'], reinstalling?: (machines: string[]) => string): Plan['run'] {
  return async (how) => {
    const outcome = await run({ ...how, canErase: true }).catch((error: unknown) => {
      const problem = problemOf(error);
      throw problem.code === 'data_loss' ? new Refusal({ ...problem, detail: withGiveUpFlag(problem.detail) }) : error;
    });
    return {
      ...outcome,
      refused: outcome.refused.map((refusal) => ({ ...refusal, reason: withGiveUpFlag(refusal.reason) })),
      command: showsLoss(outcome.effects) ? reinstalling?.(outcome.done) : undefined,
    };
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

const STALE =
  'Somebody else has changed this in the meantime, so your change was not saved. ' +
  'Close this review, look at their change, and review yours again.';

/** Nodes tell programs what to do with `revision`. People need other advice. */
function inPlainWords(error: unknown): never {
  const problem = problemOf(error);
  throw problem.code === 'stale' ? new Refusal({ ...problem, detail: STALE }) : error;
}

/** One write. */
export const single = (key: string, request: Request, take?: (answer: unknown) => void) => async (how: Run) => {
  const answer = await call<Told & Partial<Schema['DryRun']>>(as(request, how)).catch(inPlainWords);
  if (!how.isDry) take?.(answer);
  const changes = (how.isDry && answer.items) || [];
  const isSame = how.isDry && !answer.has_changes;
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

/** One write for each key. One that is refused does not stop the others. */
export const each = (keys: string[], request: (key: string) => Request | Promise<Request>) => async (how: Run) => {
  const outcome = { ...nothing(), effects: [] as Effect[] };
  const left = keys.filter((it) => how.only?.has(it) ?? true);
  const work = async () => {
    for (let key = left.shift(); key !== undefined; key = left.shift()) {
      try {
        const { changes, warnings, done, unchanged, effects = [] } = await single(key, await request(key))(how);
        outcome.effects.push(...effects);
        outcome.changes.push(...changes);
        outcome.warnings.push(...warnings);
        outcome.done.push(...done);
        outcome.unchanged.push(...unchanged);
      } catch (error) {
        const { detail, code } = problemOf(error);
        outcome.refused.push({ key, reason: detail, code });
      }
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return outcome;
};

/** A bulk request for machines. It names them, and so never means more than the page has shown. */
export const bulk = (action: string, names: string[], change: object) => async (how: Run) => {
  const outcome = { ...nothing(), effects: [] as Effect[] };
  // Nodes skip machines that are in maintenance or retired only if the request has a condition.
  const where = names.length > 1 ? 'name~*' : undefined;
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
          reason: item?.reason ?? 'it no longer exists, or the node is too busy',
          code: item?.code ?? undefined,
        });
      }
    }
    left = [...(isStuck ? [] : again), ...left.slice(PIECE)];
  }
  return outcome;
};
