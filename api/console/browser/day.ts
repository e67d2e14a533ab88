// What people do every day, and on a bad one. `CONSOLE_CHAPTERS=lists,why` runs only these files of `day/`.
// Each chapter has a browser window of its own. One that fails does not stop the others.

import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { PASSWORD, Tab, api, describeFailure, lab, step, withBrowser, type Chapter } from './lab.ts';

/** The part that stops nodes comes last. */
const PARTS: Record<string, () => Promise<{ chapters: Chapter[] }>> = {
  lists: () => import('./day/lists.ts'),
  search: () => import('./day/search.ts'),
  why: () => import('./day/why.ts'),
  forms: () => import('./day/forms.ts'),
  claims: () => import('./day/claims.ts'),
  lifecycle: () => import('./day/lifecycle.ts'),
  hardware: () => import('./day/hardware.ts'),
  marks: () => import('./day/marks.ts'),
  'first-hour': () => import('./day/first-hour.ts'),
  site: () => import('./day/site.ts'),
};

const SUBNET = { name: 'lab', cidr: '10.77.0.0/24', pools: ['10.77.0.100-10.77.0.199'] };

/** Many chapters may fail in one run, and each waits so long. */
Tab.patienceMs = 15_000;

/** Returns what has gone wrong, if anything. */
async function attempt(browser: Browser, chapter: Chapter): Promise<string | undefined> {
  try {
    const tab = await Tab.signedIn(browser, 'admin', PASSWORD);
    await step(chapter.name, () => chapter(tab, browser));
    assert.equal(tab.faults.length, 0, 'the tab has faults');
    return undefined;
  } catch (error) {
    console.log(`${chapter.name}: failed`);
    return await describeFailure(chapter.name, error);
  } finally {
    await Promise.all(browser.contexts().map((it) => it.close()));
  }
}

await withBrowser(async (browser) => {
  await api('POST', '/subnets', SUBNET);
  await lab('installer');
  const failures = new Map<string, string>();
  for (const name of (process.env.CONSOLE_CHAPTERS || Object.keys(PARTS).join()).split(',')) {
    const part = PARTS[name];
    assert.ok(part, `CONSOLE_CHAPTERS has "${name}"; there are ${Object.keys(PARTS).join(', ')}`);
    for (const chapter of (await part()).chapters) {
      const failure = await attempt(browser, chapter);
      if (failure) failures.set(chapter.name, failure);
    }
  }
  for (const failure of failures.values()) console.error(`\nFAILED ${failure}`);
  assert.equal(failures.size, 0, `these chapters have failed: ${[...failures.keys()].join(', ')}`);
});
