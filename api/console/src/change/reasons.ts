import { groupBy } from '../site/words';
import type { Outcome } from './plan.svelte';

export interface Cause {
  text: string;
  /** Those that the text is about. */
  keys: string[];
  /** Those that have the same cause, if the text names only one. */
  alike: string[];
}

/** Each cause once, with the keys that have it. A refusal may list several causes. */
export function causesOf(refused: Outcome['refused']): Cause[] {
  const all = refused.flatMap(({ key, reason }) => {
    const listed = [...reason.matchAll(/^ {2}- (.*)$/gm)].map(([, text = '']) => text);
    return (listed.length ? listed : [reason]).map((text) => ({ key, text }));
  });
  const withoutKey = ({ key, text }: (typeof all)[number]) =>
    JSON.stringify(text.split(/([ `])/).map((word) => word !== key && word));
  return groupBy(all, withoutKey).map(([, items]) => {
    const text = items[0]?.text ?? '';
    const keysOf = (hasText: boolean) => items.filter((it) => (it.text === text) === hasText).map((it) => it.key);
    return { text, keys: keysOf(true), alike: keysOf(false) };
  });
}
