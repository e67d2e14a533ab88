// Checks that a plan is held to its review: a second user changes its object while the review is open.

import assert from 'node:assert/strict';
import type { Request } from 'playwright-core';
import { USER_PASSWORD, addUser, api, describeFailure, type Tab } from '../lab.ts';

/** Its functions get a name that nothing else has. */
export interface Case {
  /** The file and the function that make the plan. `tests/review.test.ts` looks for each of them here. */
  plan: string;
  prepare?: (name: string) => Promise<unknown>;
  /** Opens the review. */
  open: (tab: Tab, name: string) => Promise<unknown>;
  /** What the second user does. */
  meddle: (name: string) => Promise<unknown>;
  /** What the console says once the new review is confirmed. `NAME` stands for the name. */
  did?: string;
  /** Or what the new review says, which cannot be confirmed. */
  says?: string;
  undo?: (name: string) => Promise<unknown>;
}

export const REVIEWER = 'rv-reviewer';
const REFUSED = /status of 4\d\d/;
const READS = /\/dry-run\/|\/render$|\/uploads|\/setup\/site-file$/;

let lastNumber = 0;
let reviewer: Promise<unknown> | undefined;

export const newName = () => `rv-${++lastNumber}`;
export const macOf = (name: string) =>
  `52:54:00:91:${Number(name.slice(3)).toString(16).padStart(4, '0').replace(/../, '$&:')}`;
export const addMachine = (name: string, more = {}) => api('POST', '/machines', { name, macs: [macOf(name)], ...more });
export const describes = (plural: string) => (name: string) =>
  api('PATCH', `/${plural}/${name}`, { description: 'needed by a colleague' });

export const reviewOf = ({ page }: Tab) => page.getByRole('dialog').filter({ hasText: 'The same on the command line' });
export const confirmation = (tab: Tab) => reviewOf(tab).getByRole('button').last();
export const fills = ({ page }: Tab, label: string, text: string) =>
  page.getByRole('dialog').getByLabel(label, { exact: true }).fill(text);

/** Opens a review by a button in the menu of a machine. With `fields`, a dialog asks for them first. */
export const fromMenu = (button: string, fields?: Record<string, string>) => async (tab: Tab, name: string) => {
  await tab.go(`/console/machines/${name}`);
  await tab.acts(button);
  for (const [label, text] of Object.entries(fields ?? {})) await fills(tab, label, text.replace('NAME', name));
  if (fields) await tab.press('Review…');
};

/** Opens a review by buttons of a page. */
export const fromPage =
  (path: string, ...buttons: string[]) =>
  async (tab: Tab, name: string) => {
    await tab.go(`/console/${path.replace('NAME', name)}`);
    for (const button of buttons) await tab.press(button.replace('NAME', name));
  };

/** `api` is the second user. */
export async function signInAsReviewer(tab: Tab) {
  await (reviewer ??= addUser(REVIEWER, ['admin']));
  await tab.signOut();
  await tab.signIn(REVIEWER, USER_PASSWORD);
  tab.expected = REFUSED;
}

async function check(tab: Tab, { open, meddle, did, says }: Case, name: string) {
  const writes: string[] = [];
  const note = (request: Request) =>
    request.method() === 'GET' || READS.test(request.url()) || writes.push(request.url());
  const shows = (text: string) => reviewOf(tab).getByText(text.replaceAll('NAME', name)).first().waitFor();
  await open(tab, name);
  await confirmation(tab).click({ trial: true });
  await meddle(name);

  tab.page.on('request', note);
  try {
    await confirmation(tab).click();
    await shows('The plan has changed, so nothing was done.');
    await reviewOf(tab).locator('[aria-busy]').waitFor({ state: 'detached' });
    assert.deepEqual(writes, []);
    if (did) {
      await confirmation(tab).click();
      await reviewOf(tab).waitFor({ state: 'detached' });
      await tab.page.getByRole('status').getByText(did.replaceAll('NAME', name)).waitFor();
      assert.notDeepEqual(writes, []);
    } else {
      await shows(says ?? 'the case has neither `did` nor `says`');
      assert.ok(await confirmation(tab).isDisabled());
    }
  } finally {
    tab.page.off('request', note);
  }
}

/** A case that fails does not stop the others. `mayFail` matches the requests that may fail beside refused ones. */
export async function checkAll(tab: Tab, cases: Case[], mayFail?: RegExp) {
  await signInAsReviewer(tab);
  if (mayFail) tab.expected = RegExp(`${REFUSED.source}|${mayFail.source}`);
  const failures = [];
  for (const one of cases) {
    const name = newName();
    try {
      await one.prepare?.(name);
      await check(tab, one, name);
      await one.undo?.(name);
    } catch (error) {
      failures.push(await describeFailure(name, error).then((text) => `${one.plan}: ${text}`));
    }
    for (let open = await tab.page.getByRole('dialog').count(); open > 0; open--)
      await tab.page.keyboard.press('Escape');
  }
  assert.ok(!failures.length, failures.join('\n\n'));
}
