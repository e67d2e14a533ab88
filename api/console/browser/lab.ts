// What the scripts of this folder share: the lab of `chaos-tests/src/clients/browser.rs`, and a browser in it.

import assert from 'node:assert/strict';
import { createHash, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { AxeBuilder } from '@axe-core/playwright';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { takeSavedFile } from './downloads.ts';
import { IS_FIREFOX, launch } from './launch.ts';

const { CONSOLE_URL = '', CONSOLE_DATA_DIR = '', CONSOLE_FAILURES = '' } = process.env;
export const HOME = CONSOLE_URL;
export const PASSWORD = readFileSync(`${CONSOLE_DATA_DIR}/admin-password`, 'utf8').trim();
export const USER_PASSWORD = 'one of many colleagues';
export const MARKUP = '<img src=x onerror=alert(1)>';

/** Long enough for a busy host; never a limit that a story proves. */
export const PATIENCE_MS = 60_000;
/** How Chromium and Firefox log a request that has failed. */
const FAILED_REQUEST = /^(Failed to load resource|Access to fetch|Cross-Origin Request Blocked)/;
const MEMBER = /^https:\/\/10\.77\.0\.1[123]:8092\//;

const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** Has the lab do something, such as `kill n1`. */
export async function lab(wish: string) {
  console.log(`lab ${wish}`);
  assert.equal((await answers.next()).value, 'done', `the lab could not ${wish}`);
}

const tabs: Tab[] = [];
const openTabs = () => tabs.filter((it) => !it.page.isClosed());
let token = '';

/** Calls the API as `admin`, beside the browser. */
export async function api<T>(method: string, path: string, body?: unknown, origin = HOME): Promise<T> {
  const authorization = token ? `Bearer ${token}` : `Basic ${btoa(`admin:${PASSWORD}`)}`;
  if (!token && !path.endsWith('/tokens')) {
    token = (await api<{ token: string }>('POST', '/users/admin/tokens', { ttl_secs: 7200, name: 'lab' })).token;
    return api(method, path, body, origin);
  }
  const headers = { authorization, 'content-type': 'application/json', connection: 'close' };
  const answer = await fetch(`${origin}/api/v1${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await answer.text();
  assert.ok(answer.ok, `${method} ${path}: ${text}`);
  return JSON.parse(text || 'null') as T;
}

export const addUser = (name: string, roles: string[]) =>
  api('POST', '/users', { name, roles, password: USER_PASSWORD });

/** Reports as the agent of a machine does in the discovery image. */
export async function report(mac: string, hardware: object) {
  const body = JSON.stringify({ mac, secret: `agent ${mac}`, hardware });
  const answer = await fetch(`${HOME}/agent/v1/report`, { method: 'POST', headers: { connection: 'close' }, body });
  assert.ok(answer.ok, await answer.text());
}

/** Asks for the boot script, as iPXE does. */
export async function askForScript(mac: string) {
  const answer = await fetch(`http://${new URL(HOME).hostname}:8091/boot.ipxe?mac=${mac}`);
  const script = await answer.text();
  assert.ok(answer.ok, script);
  return script;
}

/** Lets the desk report meanwhile. Where another server gives out the addresses, an agent needs no lease. */
export async function discovering(work: () => Promise<unknown>) {
  await api('PATCH', '/subnets/lab', { mode: 'proxy', discovery: true });
  await work().finally(() => api('PATCH', '/subnets/lab', { mode: 'full', discovery: false }));
}

export async function uploadArtifact(path: string, body: string) {
  const authorization = `Basic ${btoa(`admin:${PASSWORD}`)}`;
  const headers = { authorization, 'content-type': 'application/octet-stream', connection: 'close' };
  const answer = await fetch(`${HOME}/api/v1/artifacts/${path}`, { method: 'PUT', headers, body });
  assert.ok(answer.ok, await answer.text());
}

/** No machine can be enrolled before the site has an agent. */
export const uploadAgent = () => uploadArtifact('muster/agent-x86_64', 'no real agent');

/** Enrolls as the agent would that this command installs. */
export async function enroll(command: string) {
  const [, token, machine] = /MUSTER_TOKEN=(\w+) .* MUSTER_MACHINE=(\S+)/.exec(command) ?? [];
  assert.ok(token, command);
  const headers = { authorization: `Bearer ${machine}:${randomUUID()}`, connection: 'close' };
  const self = { boot: randomUUID(), process: randomUUID() };
  const post = async (path: string, body: object) => {
    const answer = await fetch(`${HOME}/agent/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
    const text = await answer.text();
    assert.ok(answer.ok, `${path}: ${text}`);
    return JSON.parse(text) as { script?: { ticket: { start: number } } | null };
  };
  await post('enroll', { token });
  /** Takes the next script. */
  return async () => {
    const { script } = await post('call', self);
    assert.ok(script, 'the agent has got no script');
    const { ticket } = script;
    return {
      prints: (log: string) => post('call', { ...self, running: { ticket, offset: 0, log: btoa(log) } }),
      ends: (log: string, message = '') => post('ending', { ticket, done: !message, message, log: btoa(log) }),
      /** Ends well, and sends a file back. */
      async sendsBack(log: string, name: string, body: string) {
        const files = [{ name, sha256: createHash('sha256').update(body).digest('hex'), size: body.length }];
        const ending = { ticket, done: true, message: '', log: btoa(log), files };
        await post('ending', ending);
        const stored = await fetch(`${HOME}/agent/v1/file/${ticket.start}/${name}`, { method: 'POST', headers, body });
        assert.ok(stored.ok, await stored.text());
        await post('ending', ending);
      },
    };
  };
}

/** Gives a machine its agent, as `enroll` does. */
export async function agentOf(machine: string) {
  await uploadAgent();
  return enroll((await api<{ command: string }>('POST', `/machines/${machine}/agent`, {})).command);
}

/** Prints how long it has taken. */
export async function step(name: string, run: () => Promise<void>) {
  const begun = Date.now();
  await run();
  console.log(`${name}: ${((Date.now() - begun) / 1000).toFixed(1)} s`);
}

/** An error, and what the open tabs show. With `CONSOLE_FAILURES=FOLDER`, also where their pictures are. */
export async function describeFailure(name: string, error: unknown): Promise<string> {
  const lines = [`${name}: ${error instanceof Error ? error.stack : String(error)}`];
  for (const [at, { page, faults }] of openTabs().entries()) {
    lines.push(...faults, page.url(), await page.locator('body').ariaSnapshot({ timeout: 5000 }).catch(String));
    if (!CONSOLE_FAILURES) continue;
    const path = `${CONSOLE_FAILURES}/${name}-${at + 1}.png`;
    lines.push(await page.screenshot({ path, timeout: 5000 }).then(() => `picture: ${path}`, String));
  }
  return lines.join('\n');
}

/** Runs a script with a browser that trusts the site's CA and these certificates. */
export async function withBrowser(script: (browser: Browser) => Promise<void>, certificates: string[] = []) {
  const browser = await launch([readFileSync(`${CONSOLE_DATA_DIR}/ca.pem`, 'utf8'), ...certificates]);
  try {
    await script(browser);
  } catch (error) {
    console.error(await describeFailure('failure', error));
    process.exitCode = 1;
  }
  await browser.close();
  process.exit();
}

export type Chapter = (tab: Tab, browser: Browser) => Promise<void>;

/** A tab, and all that has gone wrong in it. */
export class Tab {
  /** How long new tabs wait for what they look for. */
  static patienceMs = PATIENCE_MS;
  readonly faults: string[] = [];
  /** The requests that may fail now. A browser logs each failed request, whatever the page does. */
  expected: RegExp | undefined;
  /** Hosts that the person goes to. */
  visits: RegExp | undefined;
  readonly page: Page;
  #user = '';

  /** A tab that is opened from another one has its faults there, and may fail as that one may. */
  private constructor(page: Page, opener?: Tab) {
    this.page = page;
    const { faults } = opener ?? this;
    tabs.push(this);
    const note = (text: string) => {
      const isExpected = FAILED_REQUEST.test(text) && [this, opener].some((tab) => tab?.expected?.test(text));
      if (!isExpected) faults.push(text);
    };
    page.on('pageerror', (error) => note(error.stack ?? error.message));
    page.on('console', (message) => {
      if (['error', 'warning'].includes(message.type())) note(`${message.text()} ${message.location().url}`);
    });
  }

  static async signedIn(browser: Browser, user: string, password: string, options?: BrowserContextOptions) {
    const tab = await Tab.open(browser, options);
    await tab.page.goto(HOME);
    await tab.signIn(user, password);
    return tab;
  }

  static async open(browser: Browser, options: BrowserContextOptions = {}): Promise<Tab> {
    const context = await browser.newContext({
      viewport: { width: 1440, height: 900 },
      timezoneId: 'UTC',
      ignoreHTTPSErrors: IS_FIREFOX,
      ...options,
    });
    context.setDefaultTimeout(Tab.patienceMs);
    const tab = new Tab(await context.newPage());
    context.on('request', (request) => {
      const url = request.url();
      if (!MEMBER.test(url) && !/^(data|blob):/.test(url) && !tab.visits?.test(url))
        tab.faults.push(`a request to ${url}`);
      if (url.includes('mst_')) tab.faults.push(`a token in ${url}`);
    });
    return tab;
  }

  async signIn(user: string, password: string) {
    await this.page.getByLabel('User').fill(user);
    await this.page.getByLabel('Password').fill(password);
    await this.press('Sign in');
    await this.page.getByRole('status', { name: 'Connection' }).waitFor();
    this.#user = user;
  }

  async signOut() {
    // The page may be reading while its token is revoked.
    this.expected = /status of 401/;
    await this.press(this.#user);
    await this.press('Sign out');
    await this.sees('Sign in to Muster');
  }

  /** Opens another tab of the same browser. */
  async another(url: string): Promise<Tab> {
    const tab = new Tab(await this.page.context().newPage(), this);
    tab.#user = this.#user;
    await tab.page.goto(url);
    return tab;
  }

  /** Presses a button or a link, in the dialog on top if there is one. */
  async press(name: string | RegExp) {
    const dialogs = this.page.getByRole('dialog');
    const place = (await dialogs.count()) ? dialogs.last() : this.page;
    const options = { name, exact: true };
    await place.getByRole('button', options).or(place.getByRole('link', options)).first().click();
  }

  /** Presses a button in the menu of a machine. */
  async acts(name: string) {
    await this.press('Actions');
    await this.press(name);
  }

  /** Presses a button, and returns the file that the browser saves. */
  async downloads(button: string | RegExp) {
    if (IS_FIREFOX) return this.press(button).then(() => takeSavedFile(Tab.patienceMs));
    const [file] = await Promise.all([this.page.waitForEvent('download'), this.press(button)]);
    return { name: file.suggestedFilename(), text: readFileSync(await file.path(), 'utf8') };
  }

  async sees(text: string | RegExp) {
    await this.page.getByText(text).filter({ visible: true }).first().waitFor();
  }

  /** Confirms the plan that is shown, after its difference and its command. */
  async confirms(verb: string, ...shown: string[]) {
    const dialog = this.page.getByRole('dialog').filter({ hasText: 'The same on the command line' });
    for (const text of shown) await dialog.getByText(text).filter({ visible: true }).first().waitFor();
    await dialog.getByRole('button', { name: verb, exact: true }).click();
    await dialog.waitFor({ state: 'detached' });
  }

  /** Goes to a page as the buttons of the browser do, without a new load. */
  async go(path: string) {
    await this.page.evaluate((it) => {
      history.pushState(null, '', it);
      dispatchEvent(new PopStateEvent('popstate'));
    }, path);
    await this.settled();
  }

  async settled() {
    await this.page.getByRole('heading', { level: 1 }).waitFor();
    await this.page.waitForFunction(() => !document.querySelector('[aria-busy]'));
  }

  /** Checks WCAG 2.2 AA, and that nothing makes the page scroll sideways. */
  async isAccessible() {
    await this.settled();
    const tags = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];
    const { violations } = await new AxeBuilder({ page: this.page }).setLegacyMode().withTags(tags).analyze();
    const where = `${this.page.url()} at ${this.page.viewportSize()?.width}`;
    this.faults.push(
      ...violations.map((it) => `${where}: ${it.id}: ${it.nodes[0]?.html} ${it.nodes[0]?.failureSummary}`),
    );
    const isTooWide = await this.page.evaluate(() => document.documentElement.scrollWidth > innerWidth);
    if (isTooWide) this.faults.push(`${where} scrolls sideways`);
  }

  async close() {
    assert.deepEqual(this.faults, []);
    await this.page.context().close();
  }
}
