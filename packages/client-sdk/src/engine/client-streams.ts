import type { Query, Reply } from '@zkl/wire';
import type { ReadCallOptions } from '../base/api/call-options.js';
import { backgroundTimeout } from '../base/process-hold.js';
import { onAbort } from '../base/signals/on-abort.js';
import { withResolvers } from '../base/signals/with-resolvers.js';
import { toBigint } from '../base/zxid.js';
import { toExistsResult } from './codec/results.js';
import type { Origin } from './shared/operation.js';
import type { SeenZxid } from './stream/seen-zxid.js';

/** The part of the class `Caller` that is used here. Importing it would make a cycle. */
interface Caller {
  readonly pipeline: { readonly isOpen: boolean; readonly hasWatches: boolean };
  readonly clusterAccess: { readonly seen: SeenZxid };
  rooted(path: string): string;
  read<T>(
    query: Query,
    path: string | undefined,
    toResult: (reply: Reply, origin: Origin) => T,
    options: ReadCallOptions,
  ): Promise<T>;
}

interface Session {
  readonly state: string;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** What the locks of a session need from the other streams of its client. */
export class ClientStreams {
  readonly #session: Session;
  readonly #opener: Caller;
  readonly #client: Caller;

  /** @param opener - The caller that has opened the session. */
  constructor(session: Session, opener: Caller, client: Caller) {
    this.#session = session;
    this.#opener = opener;
    this.#client = client;
  }

  /**
   * Reads which paths do not exist during the handshake of the session's stream, which saves a
   * round trip. Returns undefined if the session has to read them itself.
   */
  async findMissing(paths: readonly string[], timeoutMs: number): Promise<string[] | undefined> {
    const opener = this.#opener;
    const { state, signal } = this.#session;
    if (state !== 'suspended' || !opener.pipeline.isOpen) return undefined;
    const read = (path: string) =>
      opener.read({ kind: 'exists', path: opener.rooted(path) }, path, toExistsResult, { signal, timeoutMs });
    const stats = await Promise.all(paths.map(read)).catch(() => undefined);
    return stats && paths.filter((_, at) => stats[at] === undefined);
  }

  /**
   * Waits until the client's watches show what the previous holder of a lock wrote. They use
   * another connection than the session, so the grant can overtake their events. Other clients wait
   * for the lock meanwhile, which is why this ends after a quarter of the session timeout.
   */
  async untilWatchesCatchUp(signal: AbortSignal | undefined): Promise<void> {
    const { pipeline, clusterAccess } = this.#client;
    if (!pipeline.hasWatches) return;
    const { promise, resolve } = withResolvers<void>();
    const end = (): void => resolve();
    // A reply follows the events that it reflects. Whoever may watch a path may also read this.
    const options = { consistency: 'local', atLeast: toBigint(clusterAccess.seen.zxid) } as const;
    this.#client.read({ kind: 'exists', path: '/' }, undefined, end, options).catch(end);
    const timer = backgroundTimeout(end, this.#session.timeoutMs / 4);
    const stopListening = signal && onAbort(signal, end);
    await promise;
    clearTimeout(timer);
    stopListening?.();
    signal?.throwIfAborted();
    this.#session.signal.throwIfAborted();
  }
}
