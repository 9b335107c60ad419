import { ERROR, EVENT, type WatchEvent } from '@zkl/zookeeper/testing';
import type { WatchKind } from '../zookeeper-records.ts';

/** A watch, with the state that its owner keeps for it. */
export interface Watch<T> {
  readonly kind: WatchKind;
  readonly path: string;
  readonly state: T;
}

/** The watches of one session, kept by the rules of ZooKeeper's Java client. */
export class WatchSet<T> {
  readonly #watches = new Map<string, Watch<T>>();

  get all(): Watch<T>[] {
    return [...this.#watches.values()];
  }

  /** Adds the watch that a response with this error number sets. An existing one is kept. */
  onResponse(wanted: WatchKind, path: string, error: number, state: T): Watch<T> | undefined {
    if (error !== ERROR.ok && !(wanted === 'exists' && error === ERROR.noNode)) return undefined;
    const kind = wanted === 'exists' && error === ERROR.ok ? 'data' : wanted;
    const key = `${kind} ${path}`;
    if (!this.#watches.has(key)) this.#watches.set(key, { kind, path, state });
    return this.#watches.get(key);
  }

  /** Returns the watches that an event triggers, and removes those that fire once. */
  onEvent(event: Omit<WatchEvent, 'kind'>): Watch<T>[] {
    const triggered = this.all.filter((watch) => triggers(event, watch));
    for (const watch of triggered) if (!isPersistent(watch)) this.#watches.delete(`${watch.kind} ${watch.path}`);
    return triggered;
  }
}

export function isPersistent({ kind }: Watch<unknown>): boolean {
  return kind === 'persistent' || kind === 'recursive';
}

export function triggers({ type, path }: Omit<WatchEvent, 'kind'>, watch: Watch<unknown>): boolean {
  const isOfChildren = type === EVENT.childrenChanged;
  if (watch.kind === 'recursive') return !isOfChildren && `${path}/`.startsWith(`${watch.path}/`);
  if (path !== watch.path) return false;
  if (watch.kind === 'child') return isOfChildren || type === EVENT.deleted;
  return watch.kind === 'persistent' || !isOfChildren;
}
