// Starts the host's Chromium, or with `CONSOLE_BROWSER=firefox-esr` its Firefox.

import { execFileSync } from 'node:child_process';
import { X509Certificate, createHash } from 'node:crypto';
import { chromium, firefox, type Browser } from 'playwright-core';
import { DOWNLOADS } from './downloads.ts';

const PROGRAM = process.env.CONSOLE_BROWSER || 'chromium';
export const IS_FIREFOX = PROGRAM.includes('firefox');

const keyHash = (pem: string) =>
  createHash('sha256')
    .update(new X509Certificate(pem).publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64');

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
  const trust = `--ignore-certificate-errors-spki-list=${trusted.map(keyHash).join()}`;
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', '--no-proxy-server', trust] });
}
