// The URL is the state of a page: typing replaces it, and a choice adds to the history.

import type { Query } from '../api/request';

const ROOT = '/console/';

function search(query: Query): string {
  const set = Object.entries(query).filter(([, value]) => value != null && value !== '');
  const text = set.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`).join('&');
  return text && `?${text}`;
}

/** The link to a page, such as `to(['machines', 'm1'], {tab: 'files'})`. */
export const to = (parts: string[], query: Query = {}) =>
  (parts.length ? ROOT + parts.map(encodeURIComponent).join('/') : '/') + search(query);

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

const present = () => ({
  parts: location.pathname.slice(ROOT.length).split('/').filter(Boolean).map(decoded),
  query: Object.fromEntries(new URLSearchParams(location.search)) as Record<string, string | undefined>,
  /** What is too long for a URL. It outlasts a reload, but is not shared. */
  state: history.state as unknown,
});

class Route {
  #now = $state.raw(present());
  #isUnsaved = $state.raw<() => boolean>(() => false);

  constructor() {
    addEventListener('popstate', () => {
      if (this.#mayLeave()) this.#now = present();
      else history.pushState(this.state, '', to(this.parts, this.query));
    });
    addEventListener('beforeunload', (event) => this.#isUnsaved() && event.preventDefault());
    addEventListener('click', (event) => {
      const anchor = event.target instanceof Element ? event.target.closest('a') : null;
      const isOurs = anchor?.origin === location.origin && (anchor.pathname + '/').match(/^\/(\/|console\/)/);
      const isPlain = !event.button && !event.metaKey && !event.ctrlKey && !event.shiftKey && !event.altKey;
      if (!anchor || !isOurs || !isPlain || anchor.hash || event.defaultPrevented) return;
      event.preventDefault();
      this.leave(anchor.pathname + anchor.search);
    });
  }

  get parts() {
    return this.#now.parts;
  }

  get query() {
    return this.#now.query;
  }

  get state() {
    return this.#now.state;
  }

  get isUnsaved() {
    return this.#isUnsaved();
  }

  /** Asks before the page is left while it has something unsaved, until the returned function is called. */
  guard(isUnsaved: () => boolean): () => void {
    this.#isUnsaved = isUnsaved;
    return () => {
      if (this.#isUnsaved === isUnsaved) this.#isUnsaved = () => false;
    };
  }

  /** Goes to a page, after a question if that would lose something. */
  leave(url: string) {
    if (this.#mayLeave()) this.#push(url, null);
  }

  #mayLeave() {
    return !this.#isUnsaved() || confirm('Leave this page? What you have typed is not saved.');
  }

  /** As `leave`, but other parameters for this page need no question. */
  go(url: string, state: unknown = null) {
    if (new URL(url, location.href).pathname === location.pathname || this.#mayLeave()) this.#push(url, state);
  }

  #push(url: string, state: unknown) {
    history.pushState(state, '', url);
    this.#now = present();
  }

  replace(url: string) {
    history.replaceState(history.state, '', url);
    this.#now = present();
  }

  /** The link to this page with other parameters. */
  with(query: Query): string {
    return to(this.parts, { ...this.query, ...query });
  }
}

export const route = new Route();
