// What scripts need that take nodes away.

import type { Tab } from './lab.ts';

/** What a browser logs while nodes are away. One that is not yet in service answers without CORS headers. */
export const OUTAGE = /net::ERR_|CORS request did not succeed|healthz.*Allow-Origin|status of 50[34]/;

/** Waits until the page is live via a node that matches this pattern, and returns the name of the node. */
export async function liveVia({ page }: Tab, pattern = 'n'): Promise<string> {
  const hasText = new RegExp(`Live via ${pattern}`);
  const text = await page.getByRole('status', { name: 'Connection' }).filter({ hasText }).textContent();
  return /n\d/.exec(text ?? '')?.[0] ?? '';
}
