import { isZklError } from '../../../base/api/zkl-error.ts';
import { IGNORED_BY_HANDOVERS } from '../../../base/call-markers/ignored-by-handovers.ts';
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';
import { ZklWatch } from '../../../client/watch/zkl-watch.ts';
import { Caller } from '../../../engine/caller.ts';
import type { ClusterAccess } from '../../../engine/cluster-access.ts';

/** How long a query may delay the reads that replace it if it fails, in milliseconds. */
const QUERY_MS = 500;
/** After a failure, 1, 2, 4, ... queries are skipped, up to this number. */
const SKIPS_MAX = 256;

/** A write may cancel a holder, so it counts like a deletion. */
const TYPES = ['deleted', 'set'] as const;

/** The deletions to look for. */
export interface DeletionQuery {
  /** The root of the subtree. */
  readonly path: string;
  /** Exclusive. */
  readonly from: bigint;
  /** Inclusive, and above `from`. Later deletions may be reported as well. */
  readonly to: bigint;
  /** The query fails if the subtree has more deletions. */
  readonly countMax: number;
}

/**
 * Reads deletions from a server's change history, with a watch that ends as soon as it has caught
 * up. It has a stream of its own, because the limit on watches applies to each stream, and so that
 * the events of a busy subtree delay no call and no heartbeat.
 */
export class RecentDeletions {
  readonly #caller: Caller;
  #skipsLeft = 0;
  #nextSkips = 1;
  /** Is not asked for again, because each refusal is a warning in the server's audit log. */
  #forbiddenPath: string | undefined;

  constructor(clusterAccess: ClusterAccess) {
    this.#caller = new Caller(clusterAccess, 'data', undefined, true);
  }

  /** The deleted or set paths, or undefined unless the list is complete. Never rejects. */
  async list(query: DeletionQuery): Promise<ReadonlySet<string> | undefined> {
    if (query.path === this.#forbiddenPath) return undefined;
    if (this.#skipsLeft > 0) {
      this.#skipsLeft -= 1;
      return undefined;
    }
    const paths = await this.#query(query).catch((error: unknown) => {
      if (isZklError(error, 'NO_AUTH')) this.#forbiddenPath = query.path;
      return undefined;
    });
    this.#skipsLeft = paths === undefined ? this.#nextSkips : 0;
    this.#nextSkips = paths === undefined ? Math.min(2 * this.#nextSkips, SKIPS_MAX) : 1;
    return paths;
  }

  close(): void {
    this.#caller.end(undefined, true);
  }

  async #query({ path, from, to, countMax }: DeletionQuery): Promise<Set<string> | undefined> {
    const caller = this.#caller;
    // A server reports its progress once when the watch has caught up, and then only after 10 s.
    // This read holds the watch back until the server has applied `to`.
    const barrier = { ...IGNORED_BY_HANDOVERS, consistency: 'local', atLeast: to, timeoutMs: QUERY_MS } as const;
    caller.read({ kind: 'exists', path: caller.rooted(path) }, path, () => undefined, barrier).catch(() => undefined);
    const options = { ...IGNORED_BY_HANDOVERS, scope: 'subtree', types: TYPES, from, reportGaps: true } as const;
    const watch = new ZklWatch(caller, path, options);
    const timer = backgroundTimeout(() => watch.close(), QUERY_MS);
    const paths = new Set<string>();
    let count = 0;
    try {
      for await (const step of watch.steps()) {
        const events = step.kind === 'events' ? step.events : [];
        count += events.length;
        if (step.kind === 'reset' || count > countMax) return undefined;
        for (const event of events) paths.add(event.path);
        if (step.zxid >= to) return paths;
      }
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }
}
