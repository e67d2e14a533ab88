// Prints how fast the console is on the site of `addHall`. A busy host is slow, so no time fails the script.

import type { Locator } from 'playwright-core';
import { HOME, type Tab } from './lab.ts';

/** The last machine of the hall. */
const LAST = { name: 'r349-m40', mac: '52:54:00:01:27:0f' };
const FRAMES = 200;

/** The time from typing into a field, or else pressing a button, until the frame after the next. */
const timeOf = (control: Locator, text?: string) =>
  control.evaluate(async (element: HTMLInputElement, typed) => {
    const frame = () => new Promise(requestAnimationFrame);
    const begun = performance.now();
    if (typed === undefined) element.click();
    else {
      element.value = typed;
      element.dispatchEvent(new Event('input', { bubbles: true }));
    }
    await frame().then(frame);
    return Math.round(performance.now() - begun);
  }, text);

async function scrolls(tab: Tab) {
  const times = await tab.page.evaluate(async (many) => {
    const frame = () => new Promise<number>(requestAnimationFrame);
    const frames = [];
    for (let last = await frame(); frames.length < many;) {
      scrollBy(0, 300);
      const now = await frame();
      frames.push(Math.round(now - last));
      last = now;
    }
    scrollTo(0, 0);
    return frames.sort((one, other) => one - other);
  }, FRAMES);
  console.log('a frame of a scroll takes', times[FRAMES / 2], 'ms (median),', times[FRAMES * 0.95], 'ms (p95)');
}

async function sorts(tab: Tab) {
  for (const name of ['Status', 'Address', 'MAC', 'Labels', 'Name', 'Name']) {
    const head = tab.page.getByRole('columnheader').getByRole('button', { name, exact: true });
    console.log(`sorting by ${name} takes`, await timeOf(head), 'ms');
  }
  await tab.sees(LAST.name);
}

async function filters(tab: Tab) {
  for (const text of ['r', 'rack=r2*', LAST.mac]) {
    console.log(`the search of Machines for ${text} takes`, await timeOf(tab.page.locator('#search'), text), 'ms');
  }
  await tab.sees('1 of 10,036');
}

/** The first time includes reading the details of all machines. */
async function searchesEverything(tab: Tab) {
  await tab.go('/console/jobs');
  await tab.press('Search everything');
  const dialog = tab.page.getByRole('dialog');
  for (const text of [LAST.mac, LAST.name]) {
    const begun = Date.now();
    await dialog.getByLabel('What to find').fill(text);
    await dialog.getByText(LAST.name).first().waitFor();
    const found = Date.now() - begun;
    await dialog.getByText('Enter opens the first').waitFor();
    console.log(
      `the one search for ${text} has the machine after`,
      found,
      'ms, and all after',
      Date.now() - begun,
      'ms',
    );
    await dialog.getByLabel('What to find').fill('');
  }
  await tab.press('Close');
}

async function loads(tab: Tab) {
  for (const [path, text] of [
    ['/', 'Leader'],
    ['/console/machines', 'r1-m01'],
  ] as const) {
    await tab.page.goto(HOME + path);
    await tab.sees(text);
    console.log(path, 'is usable after', Math.round(await tab.page.evaluate(() => performance.now())), 'ms');
  }
}

export async function measure(tab: Tab) {
  await tab.page.setViewportSize({ width: 1440, height: 900 });
  await tab.go('/console/machines');
  for (const part of [scrolls, sorts, filters, searchesEverything, loads]) await part(tab);
}
