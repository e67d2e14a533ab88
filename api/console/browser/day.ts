// What people do every day, and on a bad one. `CONSOLE_CHAPTERS=lists,why` runs only these files of `day/`,
// and `CONSOLE_ONLY` only the chapters with these names.
// Each chapter has a browser window of its own. One that fails does not stop the others.

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { basename } from 'node:path';
import type { Browser } from 'playwright-core';
import { PASSWORD, Tab, api, describeFailure, lab, step, withBrowser, type Chapter } from './lab.ts';

/** The files of `day/`. The part that stops nodes comes last. */
const PARTS = globSync('*.ts', { cwd: `${import.meta.dirname}/day` })
  .map((file) => basename(file, '.ts'))
  .sort((one, other) => Number(one === 'site') - Number(other === 'site') || one.localeCompare(other));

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
  for (const name of (process.env.CONSOLE_CHAPTERS || PARTS.join()).split(',')) {
    assert.ok(PARTS.includes(name), `CONSOLE_CHAPTERS has "${name}"; there are ${PARTS.join(', ')}`);
    const { chapters } = (await import(`./day/${name}.ts`)) as { chapters: Chapter[] };
    const only = process.env.CONSOLE_ONLY?.split(',');
    for (const chapter of chapters.filter((it) => only?.includes(it.name) ?? true)) {
      const failure = await attempt(browser, chapter);
      if (failure) failures.set(chapter.name, failure);
    }
  }
  for (const failure of failures.values()) console.error(`\nFAILED ${failure}`);
  assert.equal(failures.size, 0, `these chapters have failed: ${[...failures.keys()].join(', ')}`);
});
