import type { Watch } from '../../../base/api/watch.ts';
import { isZklError, type ZklError } from '../../../base/api/zkl-error.ts';
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';
import { onAbort } from '../../../base/signals/on-abort.ts';
import type { Session } from '../../../client/api/session.ts';
import type { Diagnostics } from '../../../engine/shared/background-diagnostics.ts';
import { outsideTasks } from '../../../engine/work/async-task-context.ts';
import { internalsOf } from '../internals-of.ts';
import { RECIPE_CALL_OPTIONS, type OwnZnode } from './own-znode.ts';
import { readGrantsOf, type ReadGrants } from './policy-read-permissions.ts';
import { RecentDeletions } from './recent-deletions.ts';

/** The time from the start of one round to that of the next, in milliseconds. */
const ROUND_MS = 1_000;
/** The pause after a slow round, in milliseconds. */
const PAUSE_MS_MIN = 250;
/** The most reads in one multi-read. Up to this many znodes are simply read in each round. */
const BATCH_SIZE = 128;
/** The most characters in its paths, so that it fits the smallest message that a server accepts. */
const BATCH_CHARACTERS_MAX = 16_384;
/** Without a stream, each new watch registers all others again, so only every nth round asks. */
const ROUNDS_PER_WATCH_BY_REQUESTS = 30;

/** A znode whose watch was refused. It has left the poll when one of its methods is called. */
export interface PolledZnode extends OwnZnode {
  /** Receives the `mzxid` of each read. */
  readonly listener?: { onSet(mzxid: bigint): void } | undefined;
  /** It was deleted or, with an error, can no longer be read. */
  onLoss(failure?: Error): void;
  /** Asks for the watch again. If that is refused, the znode is added again. */
  watchFrom(zxid: bigint): Watch;
}

const polls = new WeakMap<Session, DeletionPoll>();
/** The clients that have reported the limit. */
const reported = new WeakSet<Diagnostics>();

export function deletionPollOf(session: Session): DeletionPoll {
  const poll = polls.get(session) ?? new DeletionPoll(session);
  polls.set(session, poll);
  return poll;
}

/**
 * Finds the deleted ones among the znodes of a session whose watches were refused, once a second.
 *
 * Only a read of the znode decides that it is lost. To spare most reads, a round first asks which
 * znodes were deleted since the previous round: none if the cluster's zxid is the same, and
 * otherwise those in the change history. Without a complete response it reads them all.
 *
 * Invariant: a znode that is not in `#unread` existed at `#zxid` or later.
 */
export class DeletionPoll {
  readonly #session: Session;
  /** Each znode with the zxid of its last read. */
  readonly #znodes = new Map<PolledZnode, bigint>();
  readonly #unread = new Set<PolledZnode>();
  #zxid: bigint | undefined;
  #deletions: RecentDeletions | undefined;
  #limitError: ZklError | undefined;
  #rounds = 0;
  #isRunning = false;
  #isAskingForWatches = false;

  constructor(session: Session) {
    this.#session = session;
    onAbort(session.signal, () => this.#closeDeletions());
  }

  /** @param refusal - Why the znode has no watch. */
  add(znode: PolledZnode, refusal: ZklError): void {
    this.#znodes.set(znode, znode.czxid);
    this.#unread.add(znode);
    if (refusal.code === 'TOO_MANY_WATCHES') this.#limitError ??= refusal;
    if (!this.#isRunning) this.#schedule(ROUND_MS);
  }

  /** Returns whether the znode was in the poll. */
  delete(znode: PolledZnode): boolean {
    this.#unread.delete(znode);
    return this.#znodes.delete(znode);
  }

  #schedule(delayMs: number): void {
    this.#isRunning = true;
    outsideTasks(() => backgroundTimeout(() => void this.#round(), delayMs));
  }

  async #round(): Promise<void> {
    const startMs = performance.now();
    const isLarge = this.#znodes.size > BATCH_SIZE;
    if (this.#znodes.size > 0) this.#reportLimit();
    if (isLarge) await this.#markDeleted();
    else {
      this.#closeDeletions();
      this.#markAll(undefined);
    }
    await Promise.all(this.#unreadBatches().map((batch) => this.#read(batch)));
    this.#isRunning = false;
    if (this.#znodes.size === 0) return this.#closeDeletions();
    this.#schedule(Math.max(PAUSE_MS_MIN, ROUND_MS - (performance.now() - startMs)));
    this.#rounds += 1;
    const isCostly = isLarge && internalsOf(this.#session).caller?.clusterAccess.byRequests === true;
    if (!isCostly || this.#rounds % ROUNDS_PER_WATCH_BY_REQUESTS === 0) void this.#askForWatches();
  }

  /** Advances `#zxid`, and marks the znodes as unread that may have been deleted up to there. */
  async #markDeleted(): Promise<void> {
    const from = this.#zxid;
    const { caller } = internalsOf(this.#session);
    const [to, grants] = await Promise.all([this.#currentZxid(), caller && readGrantsOf(caller)]);
    if (from === undefined || to === undefined || to < from) return this.#markAll(to);
    if (to === from) return this.#markForbidden(grants);
    if (caller === undefined || this.#session.signal.aborted || this.#znodes.size === 0) return this.#markAll(to);
    const path = commonAncestor(this.#znodes.keys());
    // The server would report a watch without a grant, also under a policy that it only tests.
    if (grants?.covers(path) === false) return this.#markAll(to);
    this.#deletions ??= new RecentDeletions(caller.clusterAccess);
    // An event costs about as much as the read of a znode.
    const deleted = await this.#deletions.list({ path, from, to, countMax: this.#znodes.size });
    if (deleted === undefined) return this.#markAll(to);
    if (deleted.size > 0) for (const znode of this.#znodes.keys()) if (deleted.has(znode.path)) this.#unread.add(znode);
    this.#zxid = to;
  }

  /** A change of the policy is no write, so the zxid does not show that a grant was withdrawn. */
  #markForbidden(grants: ReadGrants | undefined): void {
    if (grants?.isEnforced !== true) return;
    for (const znode of this.#znodes.keys()) if (!grants.covers(znode.path)) this.#unread.add(znode);
  }

  #markAll(zxid: bigint | undefined): void {
    for (const znode of this.#znodes.keys()) this.#unread.add(znode);
    this.#zxid = zxid;
  }

  async #currentZxid(): Promise<bigint | undefined> {
    const [any] = this.#znodes.keys();
    try {
      return (await this.#session.multiRead([{ exists: any!.path }], RECIPE_CALL_OPTIONS)).zxid;
    } catch {
      // The reads of the znodes show which of them the failure concerns.
      return undefined;
    }
  }

  #unreadBatches(): PolledZnode[][] {
    const rootLength = internalsOf(this.#session).caller?.root.length ?? 0;
    const batches: PolledZnode[][] = [];
    let characters = Infinity;
    for (const znode of this.#unread) {
      const length = rootLength + znode.path.length;
      if (characters + length > BATCH_CHARACTERS_MAX || batches.at(-1)!.length === BATCH_SIZE) {
        batches.push([]);
        characters = 0;
      }
      batches.at(-1)!.push(znode);
      characters += length;
    }
    return batches;
  }

  async #read(znodes: readonly PolledZnode[]): Promise<void> {
    try {
      const reads = znodes.map(({ path }) => ({ exists: path }));
      const { answers, zxid } = await this.#session.multiRead(reads, RECIPE_CALL_OPTIONS);
      for (const [index, znode] of znodes.entries()) {
        const answer = answers[index]!;
        if (answer.kind === 'failed') this.#onFailure(znode, answer.error);
        else if (answer.stat?.czxid !== znode.czxid) this.#lose(znode);
        else if (this.#unread.delete(znode)) {
          this.#znodes.set(znode, zxid);
          znode.listener?.onSet(answer.stat.mzxid);
        }
      }
    } catch (error) {
      // One znode without a grant must not cost the others their locks.
      const maySplit = znodes.length > 1 && !isRetryable(error) && !this.#session.signal.aborted;
      if (maySplit) await Promise.all(znodes.map((znode) => this.#read([znode])));
      else for (const znode of znodes) this.#onFailure(znode, error as Error);
    }
  }

  /** After a retryable error the znode stays unread, so the next round reads it. */
  #onFailure(znode: PolledZnode, error: Error): void {
    if (!isRetryable(error)) this.#lose(znode, error);
  }

  #lose(znode: PolledZnode, failure?: Error): void {
    if (this.delete(znode)) znode.onLoss(failure);
  }

  /** Asks for 1, 2, 4, ... watches until one is refused, which returns its znode to the poll. */
  async #askForWatches(): Promise<void> {
    if (this.#isAskingForWatches) return;
    this.#isAskingForWatches = true;
    for (let count = 1; ; count *= 2) {
      const results = await Promise.allSettled(this.#watch(count));
      if (results.length < count || results.some(({ status }) => status === 'rejected')) break;
    }
    this.#isAskingForWatches = false;
  }

  #watch(count: number): Promise<unknown>[] {
    const watches: Promise<unknown>[] = [];
    const checked = this.#zxid ?? 0n;
    for (const [znode, readAt] of this.#znodes) {
      if (watches.length === count) break;
      if (this.#unread.has(znode)) continue;
      this.delete(znode);
      watches.push(znode.watchFrom(readAt > checked ? readAt : checked).ready({ timeoutMs: ROUND_MS }));
    }
    return watches;
  }

  #reportLimit(): void {
    const { diagnostics } = internalsOf(this.#session);
    if (this.#limitError === undefined || reported.has(diagnostics)) return;
    reported.add(diagnostics);
    diagnostics.report(
      { event: 'watch_limit_reached', err: this.#limitError },
      'Each held lock needs a watch. Locks beyond the limit stay held, but their deletion is noticed within a second instead of at once',
    );
  }

  #closeDeletions(): void {
    this.#deletions?.close();
    this.#deletions = undefined;
  }
}

function isRetryable(error: unknown): boolean {
  return isZklError(error) && error.retryable;
}

/** The longest path whose subtree contains all the znodes. */
function commonAncestor(znodes: Iterable<OwnZnode>): string {
  let prefix: string | undefined;
  for (const { path } of znodes) {
    prefix ??= path.slice(0, path.lastIndexOf('/') + 1);
    while (!path.startsWith(prefix)) prefix = prefix.slice(0, prefix.lastIndexOf('/', prefix.length - 2) + 1);
  }
  return prefix?.slice(0, -1) || '/';
}
