// Starts the host's Chromium, or with `CONSOLE_BROWSER=firefox-esr` its Firefox.

import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { chromium, firefox, type Browser } from 'playwright-core';
import { DOWNLOADS } from './downloads.ts';

const PROGRAM = process.env.CONSOLE_BROWSER || 'chromium';
export const IS_FIREFOX = PROGRAM.includes('firefox');

/**
 * Makes a home directory in which Chromium trusts these certificates, as after a person has imported them. So it
 * checks names and dates, and the trust of the host's users stays as it is.
 */
function homeThatTrusts(certificates: string[]): string {
  const home = mkdtempSync(`${tmpdir()}/home-`);
  const database = `${home}/.pki/nssdb`;
  mkdirSync(database, { recursive: true });
  const certutil = (args: string[], input = '') =>
    execFileSync('certutil', ['-d', `sql:${database}`, ...args], { input });
  certutil(['-N', '--empty-password']);
  for (const [at, pem] of certificates.entries()) {
    const trust = new X509Certificate(pem).ca ? 'C,,' : 'P,,';
    certutil(['-A', '-a', '-n', `trusted ${at}`, '-t', trust], pem);
  }
  return home;
}

/** Firefox has no option to trust certificates, so its windows accept any. */
export function launch(trusted: string[]): Promise<Browser> {
  const executablePath = execFileSync('sh', ['-c', 'command -v "$0"', PROGRAM], { encoding: 'utf8' }).trim();
  // This channel speaks WebDriver BiDi, which needs no patched Firefox.
  if (IS_FIREFOX)
    return firefox.launch({
      executablePath,
      channel: 'moz-firefox',
      downloadsPath: DOWNLOADS,
      firefoxUserPrefs: { 'network.proxy.type': 0 },
    });
  const home = homeThatTrusts(trusted);
  return chromium.launch({
    executablePath,
    args: ['--disable-gpu', '--disable-quic', '--no-proxy-server'],
    env: { ...process.env, HOME: home, XDG_DATA_HOME: `${home}/.local/share` },
  });
}
