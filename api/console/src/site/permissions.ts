// What a node says that the user may do. The console only looks it up, to leave out what would be refused.

import { SvelteMap } from 'svelte/reactivity';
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
  | 'admin'
  | PooledVerb;

/** The verbs of the kind `pooled`. Its things are machines. */
export type PooledVerb = 'offer' | 'withdraw' | 'release' | 'extend' | 'rebuild' | 'transfer';

/** An object, by its key. */
export interface Thing {
  name: string;
}

/** Stands for all things of a kind. It is no object's key, so no limited permission has it. */
export const ALL: Thing = { name: '*' };

export class Permissions {
  /** By verb and kind. The keys are kept apart, so that a claim does not make each page read anew. */
  #extents = new SvelteMap<string, 'all' | 'some' | 'none'>();
  #keys = new SvelteMap<string, Set<string>>();

  /** Takes a new answer of a node. */
  take(items: Schema['AllowedOn'][]) {
    const extents = new Map<string, 'all' | 'some' | 'none'>();
    for (const { kind, on_all, on_some } of items) {
      extents.set(`write ${kind}`, 'none');
      for (const verb of on_all) extents.set(`${verb} ${kind}`, 'all');
      for (const [verb, keys] of Object.entries(on_some)) {
        const name = `${verb} ${kind}`;
        extents.set(name, 'some');
        if (!this.#areKeys(name, keys)) this.#keys.set(name, new Set(keys));
      }
    }
    for (const name of this.#extents.keys()) if (!extents.has(name)) this.#extents.delete(name);
    for (const name of this.#keys.keys()) if (!extents.has(name)) this.#keys.delete(name);
    for (const [name, extent] of extents) this.#extents.set(name, extent);
  }

  /**
   * Whether the verb is allowed on this thing, or else on any thing of the kind. For `write`, the kind alone means any
   * field, `machines.labels` one field, and `machines.*` the whole object, as it takes to create one.
   */
  allow(verb: Verb, kind: string, thing?: Thing): boolean {
    // Nodes list the fields only if they differ from their kind.
    const name = this.#extents.has(`${verb} ${kind}`) ? `${verb} ${kind}` : `${verb} ${kind.split('.')[0]}`;
    const extent = this.#extents.get(name);
    return extent === 'all' || (extent === 'some' && (!thing || Boolean(this.#keys.get(name)?.has(thing.name))));
  }

  /** Whether a verb is allowed on only some things, of this kind or else of any. */
  isLimited(kind?: string): boolean {
    return [...this.#extents].some(([name, extent]) => extent === 'some' && (!kind || name.split(/[ .]/)[1] === kind));
  }

  /** Whether these can be all the machines that the user sees. */
  fits(machines: string[]): boolean {
    return this.#extents.get('read machines') !== 'some' || this.#areKeys('read machines', machines);
  }

  /** All but the keys, which change with every claim. Empty if nothing is allowed. */
  get outline(): string {
    return [...this.#extents].sort().join();
  }

  #areKeys(name: string, keys: string[]): boolean {
    const known = this.#keys.get(name);
    return known?.size === keys.length && keys.every((key) => known.has(key));
  }
}
