// The files that a page gives to the person.

import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout } from 'node:timers/promises';

const POLL_MS = 100;

export const DOWNLOADS = mkdtempSync(`${tmpdir()}/downloads-`);

/** Waits for a whole file in the folder, and takes it out. Playwright has no event for a blob that Firefox saves. */
export async function takeSavedFile(patienceMs: number) {
  for (const deadline = Date.now() + patienceMs; Date.now() < deadline; await setTimeout(POLL_MS)) {
    const name = readdirSync(DOWNLOADS).find((file) => !file.endsWith('.part'));
    const text = name && readFileSync(`${DOWNLOADS}/${name}`, 'utf8');
    if (!text) continue;
    rmSync(`${DOWNLOADS}/${name}`);
    return { name, text };
  }
  throw new Error(`the browser has saved no file in ${DOWNLOADS}`);
}
