import { checkArguments, checkCallOptions, checkClient, copyOptions } from '../base/options/call-arguments.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import type { Client } from '../client/api/client.ts';
import { decodeText } from '../engine/codec/znode-data.ts';
import { bindContext } from '../base/runtime/async-context.ts';
import { requirePath } from '../base/options/path.ts';
import { badArguments, onlyKnown, describeValue } from '../base/options/validate.ts';
import { joinSignals } from '../base/signals/join-signals.ts';
import type { Session } from '../client/api/session.ts';
import type { AcquireOptions, Holding, SessionHolding } from './internal/ownership/holding.ts';
import { diagnosticsOf, drainOf } from './internal/internals-of.ts';
import { isTransient, pause, createRetryDelay } from './internal/retry.ts';
import { untilFirst } from './lock-queue/contender.ts';
import { RECIPE_CALL_OPTIONS } from './internal/ownership/own-znode.ts';
import { readFront, type Entry } from './lock-queue/queue-front.ts';
import { untilAborted } from './internal/until-aborted.ts';
import { withLoopTasks, type StartBody } from '../engine/work/for-await-tasks.ts';
import { Work } from '../engine/work/run-user-function.ts';
import { renewedSessions } from './internal/sessions/renewed-sessions.ts';
import { IGNORED_BY_HANDOVERS } from '../base/call-markers/ignored-by-handovers.ts';
import { ELECTION_DATA } from './leader-election/znode-layout.ts';

export type { AcquireOptions, Holding } from './internal/ownership/holding.ts';

/** The delay before a failed watch for `onLeader` is started again, in milliseconds. */
const REWATCH_MS = 1_000;

/** The current leader. */
export interface LeaderInfo {
  /** The `data` option of the leading candidate. */
  readonly data: string;
  readonly token: bigint;
}

/** Options of {@link LeaderElection}. */
export interface LeaderElectionOptions {
  /** Data that other clients can read about this candidate, such as its address. Default: none. */
  readonly data?: string | undefined;
}

/** Options of {@link leaderTerms}. */
export interface LeaderTermsOptions extends LeaderElectionOptions {
  /** The timeout of the candidate's sessions, in milliseconds. Default: that of the client. */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * Receives the current leader and then each new one, so that a candidate knows when another
   * process leads. It receives undefined when the leader is no longer known: there is none, the
   * session is lost, or the loop has ended. It lags behind the election, and can miss a short term:
   * act as the leader only inside the loop.
   */
  readonly onLeader?: ((leader: (LeaderInfo & { readonly isSelf: boolean }) | undefined) => unknown) | undefined;
  /** Stops the iteration. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * An election at a path, on behalf of one session. To resign, release the {@link Holding} that
 * `lead` resolves with.
 *
 * Guarantees: the same as for `Lock`. At most one leader has a `signal` that is not aborted.
 * Candidates become leader in the order in which they joined, and the end of a term wakes only one
 * candidate. The fencing token increases from term to term.
 *
 * Not guaranteed: that there is always a leader. If the leader dies, the next candidate takes over
 * only after the leader's session has timed out. As with `Lock`, resources that the leader writes
 * to should check the fencing token: if a proxy cuts the connection of a session with
 * `endsWithConnection`, the next term can start before the old leader's `signal` is aborted.
 *
 * @example
 * ```ts
 * import { setTimeout as sleep } from 'node:timers/promises';
 * import { createClient, leaderTerms } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * for await (const term of leaderTerms(client, '/workers/leader', { data: '10.0.0.1:80' })) {
 *   while (!term.signal.aborted) {
 *     console.log(`leading with token ${term.token}`);
 *     await sleep(1_000);
 *   }
 * }
 * ```
 */
export class LeaderElection {
  readonly path: string;
  readonly #session: Session;
  readonly #data: string | undefined;

  constructor(session: Session, path: string, options: LeaderElectionOptions = {}) {
    checkArguments('new LeaderElection(session, path, options)', options, arguments[3]);
    this.path = requirePath(path);
    onlyKnown('LeaderElection', options, ['data']);
    this.#session = session;
    this.#data = options.data;
  }

  /** Joins the election, and waits until this candidate is the leader. */
  async lead(options: AcquireOptions = {}): Promise<Holding> {
    checkArguments('lead(options)', options, arguments[1]);
    checkCallOptions('lead', options, []);
    return (await untilLeading('lead', this.#session, this.path, this.#data, options)).asHandle(this.path);
  }

  /** Resolves with the current leader, or with undefined if there is no candidate. */
  async leader(): Promise<LeaderInfo | undefined> {
    const { first } = await readFront(this.#session, this.path, { withData: true });
    return first && toLeader(first);
  }

  /** Yields the current leader and then each new one; undefined while there is no candidate. */
  async *leaders(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<LeaderInfo | undefined, void, undefined> {
    checkArguments('leaders(options)', options, arguments[1]);
    onlyKnown('leaders', options, ['signal']);
    this.#session.signal.throwIfAborted();
    try {
      for await (const entry of leadingEntries(this.#session, this.path, options.signal))
        yield entry && toLeader(entry);
    } catch (error) {
      // Like any loop over a watch, finish without an error if the application stopped it.
      if (options.signal?.aborted !== true && this.#session.state !== 'closed') throw error;
    }
  }
}

async function untilLeading(
  call: string,
  session: Session,
  path: string,
  data: string | undefined,
  options: AcquireOptions,
): Promise<SessionHolding> {
  // The console tells an election from a lock by the parent's data.
  const queue = { call, parentPath: path, parentData: ELECTION_DATA, prefix: 'lock-', data };
  return (await untilFirst(session, queue, options)).hold();
}

/** Yields the queue entry of the current leader, and then that of each new one. */
async function* leadingEntries(
  session: Session,
  path: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Entry | undefined, void, undefined> {
  const watch = session.watch(path, {
    ...IGNORED_BY_HANDOVERS,
    scope: 'children',
    types: ['created', 'deleted'],
    signal,
  });
  const options = { ...RECIPE_CALL_OPTIONS, signal, withData: true };
  try {
    await watch.ready(RECIPE_CALL_OPTIONS);
    let known = (await readFront(session, path, options)).first;
    yield known;
    for await (const event of watch) {
      // Other candidates come and go without changing the leader.
      if (known !== undefined && event.type !== 'reset' && !event.path.endsWith(`/${known.name}`)) continue;
      const { first } = await readFront(session, path, options);
      if (first?.stat.czxid !== known?.stat.czxid) yield (known = first);
    }
  } finally {
    watch.close();
  }
}

function toLeader({ data, stat }: Entry): LeaderInfo {
  return { data: decodeText(data ?? null), token: stat.czxid };
}

/**
 * Takes part in an election for as long as it is iterated, and yields a term each time this
 * candidate becomes the leader. When the loop body finishes, the candidate resigns and joins the
 * election again. The function opens its own sessions, so it continues after a session expires,
 * however long the cluster is unavailable. It finishes without an error when its signal is aborted
 * or the client is closed. Closing aborts the term's signal, and waits for the loop body. It has
 * the guarantees of {@link LeaderElection}.
 */
export function leaderTerms(
  client: Pick<Client, 'session'>,
  path: string,
  options: LeaderTermsOptions = {},
): AsyncGenerator<Holding, void, undefined> {
  // A generator would check nothing unless it is iterated.
  checkClient('leaderTerms', client, 'session');
  if (typeof options === 'function')
    throw badArguments('leaderTerms takes no callback', 'Write: for await (const term of leaderTerms(client, path))');
  checkArguments('leaderTerms(client, path, options)', options, arguments[3]);
  onlyKnown('leaderTerms', options, ['data', 'onLeader', 'sessionTimeoutMs', 'signal']);
  requirePath(path);
  const { onLeader } = options;
  if (onLeader !== undefined && typeof onLeader !== 'function')
    throw badArguments(`Invalid onLeader: ${describeValue(onLeader)}`, 'Pass a function');
  const bound = { ...copyOptions(options), onLeader: onLeader && bindContext(onLeader) };
  return withLoopTasks((startBody) => terms(client, path, bound, startBody));
}

async function* terms(
  client: Pick<Client, 'session'>,
  path: string,
  { data, onLeader, sessionTimeoutMs, signal }: LeaderTermsOptions,
  startBody: StartBody,
): AsyncGenerator<Holding, void, undefined> {
  const pauseAfter = createRetryDelay(client, signal);
  // Closing a session also deletes any queue entry that was not released.
  for await (const { session, stop } of renewedSessions(client, path, sessionTimeoutMs, signal)) {
    if (onLeader !== undefined)
      void reportLeaders(session, path, diagnosticsOf(session).guard('onLeader', onLeader, path));
    try {
      while (!session.signal.aborted) {
        const term = await untilLeading('leaderTerms', session, path, data, { signal: stop });
        const work = new Work(drainOf(session), { name: `The term of ${path}`, path, isOpenEnded: true }, term);
        const release = (): Promise<void> => term.release();
        const finishBody = startBody(work);
        if (finishBody === undefined) term.asHandle(path);
        try {
          yield work.argument({ token: term.token, release, [Symbol.asyncDispose]: release });
        } finally {
          // If the loop was left, the close of the session waits for this release.
          term.release().catch(() => undefined);
          finishBody?.();
        }
        await untilAborted(term.release(), stop);
      }
    } catch (error) {
      if (stop.aborted || session.signal.aborted) continue;
      if (isZklError(error, 'CLIENT_CLOSED')) return;
      if (!isTransient(error)) throw error;
      await pauseAfter(error);
    }
  }
}

/**
 * Calls `onLeader` until the session ends or the client closes. A failure does not end the term.
 */
async function reportLeaders(
  session: Session,
  path: string,
  onLeader: NonNullable<LeaderTermsOptions['onLeader']>,
): Promise<void> {
  using either = joinSignals([session.signal, drainOf(session).closing]);
  const { signal } = either;
  let token: bigint | undefined;
  const report = (entry: Entry | undefined): void => {
    if (entry?.stat.czxid === token) return;
    token = entry?.stat.czxid;
    onLeader(entry && { ...toLeader(entry), isSelf: entry.stat.ephemeralOwner === session.id });
  };
  for (let hasFailed = false; !signal.aborted; await pause(signal, REWATCH_MS)) {
    try {
      for await (const entry of leadingEntries(session, path, signal)) {
        hasFailed = false;
        report(entry);
      }
    } catch (err) {
      if (!signal.aborted && !hasFailed)
        diagnosticsOf(session).report({ event: 'recipe_failed', path, err }, `The leader of ${path} cannot be watched`);
      hasFailed = true;
    }
    report(undefined);
  }
}
