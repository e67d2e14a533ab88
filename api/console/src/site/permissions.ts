// What a node says that the user may do. The console only looks it up, to leave out what would be refused.

import type { Schema } from '../api/types';

export type Verb =
  | 'read'
  | 'write'
  | 'delete'
  | 'install'
  | 'render'
  | 'secrets'
  | 'power'
  | 'run'
  | 'claim'
  | 'console'
  | 'firmware'
  | 'raid'
  | 'rotate_password'
  | 'read_password'
  | 'admin';

/** An object, by its key. */
export interface Thing {
  name: string;
}

export class Permissions {
  /** By verb and kind: `all`, or the keys of the objects. */
  #allowed = new Map<string, 'all' | Set<string>>();

  constructor(items: Schema['AllowedOn'][] = []) {
    for (const { kind, on_all, on_some } of items) {
      for (const verb of on_all) this.#allowed.set(`${verb} ${kind}`, 'all');
      for (const [verb, keys] of Object.entries(on_some)) this.#allowed.set(`${verb} ${kind}`, new Set(keys));
    }
  }

  /** Whether the verb is allowed on this thing, or else on any thing of the kind. */
  allow(verb: Verb, kind: string, thing?: Thing): boolean {
    const allowed = this.#allowed.get(`${verb} ${kind}`);
    return allowed !== undefined && (allowed === 'all' || !thing || allowed.has(thing.name));
  }

  /** The verbs and kinds, without the keys, which change with every claim. Empty if nothing is allowed. */
  get outline(): string {
    return [...this.#allowed.keys()].join();
  }
}
