// Who is signed in. The token lives in the open tabs only, which hand it to each other. The password is forgotten at once.

import { link } from '../api/link.svelte';
import { call, credentials, path, pause, problemOf, read } from '../api/request';
import type { Schema } from '../api/types';
import { Permissions, type Thing, type Verb } from './permissions';
import { listen, tell, type Message } from './tabs';

const SESSION_SECS = 12 * 3600;
const RENEW_MS = 3600_000;
/** How long a new tab waits for the others before it shows the page for signing in. A later answer counts too. */
const ASK_MS = 150;
const TOKEN = 'muster-token';
const SIGN_ON = 'muster-sign-on';

/** Where a provider sends the browser back to. Administrators register it there. */
export const RETURN_PATH = '/console/sign-on';

class Session {
  account = $state.raw<Schema['Account']>();
  readonly permissions = new Permissions();
  /** The session has ended by itself. The page stays, so that nothing typed is lost. */
  hasEnded = $state(false);
  /** What the page for signing in says. */
  notice = $state('');
  #resets: (() => void)[] = [];
  /** Tokens that have ended. Another tab may not know that yet. */
  #ended = new Set<string>();
  /** Is resolved when the session of another tab has been taken over. */
  #joining: Promise<void> | undefined;

  constructor() {
    credentials.onRefused = () => {
      this.#ended.add(credentials.token);
      this.#keep('');
      [this.hasEnded, this.notice] = [true, 'Your session has ended. Sign in again.'];
      // Another tab may have renewed it while this one was asleep.
      tell({ kind: 'ask' });
    };
    listen((message) => this.#hear(message));
  }

  /** Whether this is allowed, for one thing or else for any. The answer can change while a page is open. */
  may(verb: Verb, kind: string, thing?: Thing): boolean {
    return this.permissions.allow(verb, kind, thing);
  }

  /** Whether the cluster takes writes now. */
  get isWritable(): boolean {
    return link.health === 'ready';
  }

  /** Whether to offer such a write now. */
  offers(verb: Verb, kind: string, thing?: Thing): boolean {
    return this.isWritable && this.may(verb, kind, thing);
  }

  /** Goes on with the session of a tab, or with a sign-on that has returned. Returns the page to show, if another. */
  async resume(): Promise<string | undefined> {
    const isReturn = location.pathname === RETURN_PATH;
    try {
      if (isReturn) return await this.#finishSignOn();
      const token = sessionStorage.getItem(TOKEN);
      if (token) await this.#begin(token);
      else await this.#askOtherTabs();
    } catch (error) {
      if (!this.hasEnded) this.notice = problemOf(error).detail;
    }
    return isReturn ? '/' : undefined;
  }

  /** Goes on with a session that no node could confirm when the page was opened. */
  async tryAgain() {
    if (credentials.token && !this.account) await this.#join(credentials.token);
  }

  async signIn(user: string, password: string) {
    const basic = btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)));
    await this.#share((await newToken(user, { authorization: `Basic ${basic}` })).token);
  }

  /** Sends the browser to a provider. */
  async signOn(provider: string) {
    const wish = { provider, redirect_url: location.origin + RETURN_PATH } satisfies Schema['SignOnWish'];
    const begun = await call<Schema['BegunSignOn']>({
      method: 'POST',
      path: '/sign-on/begin',
      atRoot: true,
      body: wish,
    });
    sessionStorage.setItem(SIGN_ON, JSON.stringify({ wish, begun, page: location.pathname + location.search }));
    location.assign(begun.url);
  }

  /** Calls `reset` when the user signs out or another user takes over, for state that outlasts a page. */
  onLeave(reset: () => void) {
    this.#resets.push(reset);
  }

  /** Ends the session in all tabs. */
  async signOut() {
    tell({ kind: 'signed-out', token: credentials.token });
    await this.#revoke();
  }

  /** Learns of changed permissions, and renews a session by password that is about to end. */
  async refresh() {
    const asker = credentials.token;
    if (!asker) return;
    const { account, allowed } = await readAccount();
    if (credentials.token !== asker) return;
    this.permissions.take(allowed);
    if (account.roles.join() !== this.account?.roles.join()) this.account = account;
    const { user, token } = account;
    const isDue = token?.session === 'password' && Date.parse(token.expires_at) - Date.now() < RENEW_MS;
    if (isDue && !document.hidden) {
      await this.#share((await newToken(user)).token);
      await call({ method: 'DELETE', path: path`/tokens/${token.id}` });
    }
  }

  async #finishSignOn(): Promise<string> {
    const returned = Object.fromEntries(new URLSearchParams(location.search));
    history.replaceState(null, '', RETURN_PATH);
    const kept = sessionStorage.getItem(SIGN_ON) ?? '{}';
    sessionStorage.removeItem(SIGN_ON);
    const { wish, begun, page } = JSON.parse(kept) as {
      wish: Schema['SignOnWish'];
      begun?: Schema['BegunSignOn'];
      page: string;
    };
    if (!begun || begun.state !== returned.state)
      throw new Error('This SSO sign-in was not started in this tab. Try again.');
    const body = { ...wish, nonce: begun.nonce, verifier: begun.verifier, returned } satisfies Schema['ReturnedSignOn'];
    await this.#share(
      (await call<Schema['Session']>({ method: 'POST', path: '/sign-on/finish', atRoot: true, body })).token,
    );
    return page;
  }

  async #askOtherTabs() {
    tell({ kind: 'ask' });
    await pause(ASK_MS);
    await this.#joining;
  }

  #hear(message: Message) {
    const own = credentials.token;
    if (message.kind === 'ask') {
      if (own && !this.#ended.has(own)) tell({ kind: 'session', token: own });
    } else if (message.kind === 'session') {
      const isWanted = !own || own === message.replaces;
      if (isWanted && !this.#ended.has(message.token)) this.#joining = this.#join(message.token);
    } else {
      this.#ended.add(message.token);
      // Two tabs that have renewed the session at the same time have a token each.
      if (own && own !== message.token) void this.#revoke();
      else this.#forget();
    }
  }

  async #join(token: string) {
    try {
      await this.#begin(token);
    } catch (error) {
      if (credentials.token === token) this.notice = problemOf(error).detail;
    }
  }

  /** Begins with a new token, here and in the other tabs. */
  async #share(token: string) {
    tell({ kind: 'session', token, replaces: credentials.token });
    await this.#begin(token);
  }

  async #revoke() {
    const id = this.account?.token?.id ?? '';
    this.#ended.add(credentials.token);
    const revoked = call({ method: 'DELETE', path: path`/tokens/${id}` });
    const failure = await revoked.then(() => undefined, problemOf);
    this.#forget();
    if (failure && failure.status !== 401)
      this.notice = `This browser has forgotten your session, but it is not revoked: ${failure.detail}. Revoke token \`${id}\` later, on the page Access.`;
  }

  #forget() {
    this.#leave();
    this.#keep('');
    this.permissions.take([]);
    [this.account, this.hasEnded, this.notice] = [undefined, false, ''];
  }

  async #begin(token: string) {
    this.#keep(token);
    // Without a quorum, a node answers only if it is asked for what it knows by itself.
    await link.known;
    const { account, allowed } = await readAccount();
    // Meanwhile another tab may have signed out.
    if (credentials.token !== token) return;
    // After a session has ended by itself, another user can sign in without a sign-out.
    if (account.user !== this.account?.user) this.#leave();
    this.permissions.take(allowed);
    [this.account, this.hasEnded, this.notice] = [account, false, ''];
  }

  #leave() {
    for (const reset of this.#resets) reset();
  }

  #keep(token: string) {
    credentials.token = token;
    if (token) sessionStorage.setItem(TOKEN, token);
    else sessionStorage.removeItem(TOKEN);
  }
}

async function readAccount() {
  const [account, { items }] = await Promise.all([read('/whoami'), read('/whoami/permissions')]);
  return { account, allowed: items };
}

function newToken(user: string, headers?: Record<string, string>) {
  const body = { ttl_secs: SESSION_SECS } satisfies Schema['NewToken'];
  return call<Schema['Token']>({ method: 'POST', path: path`/users/${user}/tokens`, headers, body });
}

export const session = new Session();
