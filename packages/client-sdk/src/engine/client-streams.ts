import type { Query, Reply } from '@zkl/wire';
import type { ReadCallOptions } from '../base/api/call-options.ts';
import { toExistsResult } from './codec/results.ts';
import type { Origin } from './shared/pipeline-operation.ts';

/** The part of the class `Caller` that is used here. Importing it would make a cycle. */
interface Caller {
  readonly pipeline: { readonly isOpen: boolean };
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
}

/** What the locks of a session need from the other streams of its client. */
export class ClientStreams {
  readonly #session: Session;
  readonly #opener: Caller;

  /** @param opener - The caller that has opened the session. */
  constructor(session: Session, opener: Caller) {
    this.#session = session;
    this.#opener = opener;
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
}
