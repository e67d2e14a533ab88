import { groupBy } from '../site/words';
import type { Outcome } from './plan.svelte';

/** Each cause once, with the keys that have it. A refusal may list several causes. */
export function causesOf(refused: Outcome['refused']): [string, string[]][] {
  const all = refused.flatMap(({ key, reason }) => {
    const listed = [...reason.matchAll(/^ {2}- (.*)$/gm)].map(([, cause = '']) => cause);
    const named = (cause: string) =>
      refused.length > 1
        ? cause.replaceAll(`\`${key}\``, '`NAME`').replaceAll(` ${key}\``, ' NAME`').replaceAll(` ${key} `, ' NAME ')
        : cause;
    return (listed.length ? listed : [reason]).map((cause) => ({ key, cause: named(cause) }));
  });
  return groupBy(all, (it) => it.cause).map(([cause, items]) => [cause, items.map((it) => it.key)]);
}
