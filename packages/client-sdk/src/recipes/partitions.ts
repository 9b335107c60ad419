/**
 * Shares partitions among the live workers, like a Kafka consumer group with the cooperative sticky
 * assignor.
 *
 * Each worker has an ephemeral znode under `<path>/workers`. The oldest worker computes the
 * assignment and stores it as the data of `<path>/workers`, which all workers watch. A worker runs
 * the handler of an assigned partition while it holds the lock `<path>/partitions/<name>`.
 */
import { findPathProblem } from '@zkl/wire';
import type { Client } from '../client/api/client.ts';
import { checkArguments, checkCallOptions, checkClient } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';
import { badArguments, onlyKnown, describeValue, integerOption } from '../base/options/validate.ts';
import { renewedSessions } from './internal/sessions/renewed-sessions.ts';
import { bindContext } from '../base/runtime/async-context.ts';
import { PartitionWorker, type WorkerSettings } from './partitions/worker.ts';

/** A worker needs up to two watches per partition, and a session may have 10,000 by default. */
const PARTITIONS_MAX = 4_096;
/** With this limit, the names of all partitions fit into one znode of the default maximum size. */
const NAME_BYTES_MAX = 120;
const DELAY_MS_MAX = 3_600_000;
const OPTIONS = ['signal', 'onError', 'data', 'sessionTimeoutMs', 'rebalanceDelayMs', 'retryDelayMs'];
const runningOf = new WeakMap<object, WorkerSettings<unknown>['running']>();

/** The argument of the handler: a partition that this worker owns. */
export interface OwnedPartition<P> {
  readonly partition: P;
  /** The fencing token, which increases from one owner of this partition to the next. */
  readonly token: bigint;
  /**
   * Aborted when the handler must finish: the partition moves to another worker, this worker stops,
   * or its session may have expired. Check it after every `await` or long computation: `aborted`
   * and `throwIfAborted()` compare the session's expiry with the clock.
   */
  readonly signal: AbortSignal;
}

/** Options of {@link withPartitions}. */
export interface PartitionsOptions<P> {
  /** Stops the worker, which hands over each partition as soon as its handler has finished. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Receives the errors of handlers, other than the abort of their signal. The worker keeps
   * running, and calls the failed handler again after `retryDelayMs` with a new token. It also
   * receives a `DOMException` named `TimeoutError` if a handler is still running one session
   * timeout after its signal was aborted. If it throws or rejects, the worker stops with that
   * error. A promise that it returns is awaited before the worker finishes or joins again.
   *
   * Default: an error of a handler stops the worker, unless the handler's signal was aborted. The
   * other reports go to the client's logger.
   */
  readonly onError?: ((error: unknown, partition: P) => unknown) | undefined;
  /** What `lockHolder` and `zkl locks` show of this worker, such as its address. Default: none. */
  readonly data?: string | undefined;
  /**
   * The timeout of the worker's sessions in milliseconds, and so how long the partitions of a
   * crashed worker have no owner. Default: that of the client.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /**
   * How long to collect joins and leaves into one rebalance, in milliseconds: 0 to 3,600,000. The
   * value of the oldest worker applies. Default: 100.
   */
  readonly rebalanceDelayMs?: number | undefined;
  /**
   * The delay before a partition is acquired again after its handler failed or its lock was
   * deleted, in milliseconds: 0 to 3,600,000. Default: 1,000.
   */
  readonly retryDelayMs?: number | undefined;
}

/**
 * Runs a worker, which shares partitions with all other workers at the same path. It opens its own
 * sessions. After a session has expired, it joins again once all its handlers have finished.
 *
 * Guarantees: a partition has at most one owner. The next owner starts only after the previous
 * owner's handler has finished or its session has ended, and in both cases after its `signal` was
 * aborted. The fencing token of a partition increases from owner to owner. Once the workers stop
 * changing, each partition has an owner, and the workers' counts differ by at most one. A join or a
 * leave moves the fewest partitions that restore this balance, and interrupts no others. If workers
 * list different partitions, each partition goes to a worker that lists it, and the counts may
 * differ by more. So they may while a handler keeps failing, which moves its partition to a healthy
 * worker. If a client works in several groups, a join may also move a partition to spread them.
 *
 * Not guaranteed: that a handler stops in time once its session has ended, for example after a long
 * pause of its process. Resources that it writes to should check the fencing token (see
 * `fencing.ts`). A partition has no owner during a handover, nor between a worker's crash and the
 * expiry of its session. If the oldest worker crashes, all rebalancing waits for that expiry. A
 * handler that ignores its `signal` blocks the handover for as long as its session lasts. If
 * another client deletes a lock's znode, the next owner can start before the `signal` is aborted.
 *
 * @param partitions - A count from 1 to 4,096, for the partitions 0 to `count - 1`. Or that many
 *   distinct names, each a valid znode name of at most 120 bytes.
 * @param handler - Called for each partition that this worker receives. It should work until its
 *   `signal` is aborted. If it returns earlier, the worker keeps the partition and does not call it
 *   again.
 * @returns A promise that resolves after `options.signal` was aborted or the client was closed,
 *   once all handlers have finished.
 * @throws the error of a handler (see `onError`); {@link ZklError} `BAD_ARGUMENTS`, and errors that
 *   a retry cannot resolve, such as `NO_AUTH` and `TOO_MANY_WATCHES`. The worker has then left the
 *   group, and all its handlers have finished.
 *
 * @example
 * ```ts
 * import { createClient, withPartitions } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * await withPartitions(client, '/orders', 16, async ({ partition, signal }) => {
 *   for (;;) {
 *     const response = await fetch(`https://example.org/poll/${partition}`, { signal });
 *     if (!response.ok) throw new Error(`HTTP ${response.status}`);
 *   }
 * });
 * ```
 */
export async function withPartitions<const L extends number | readonly string[]>(
  client: Pick<Client, 'session'>,
  path: string,
  partitions: L,
  handler: (owned: OwnedPartition<PartitionOf<L>>) => unknown,
  options: PartitionsOptions<PartitionOf<L>> = {},
): Promise<void> {
  checkClient('withPartitions', client, 'session');
  checkArguments('withPartitions(client, path, partitions, handler, options)', options, arguments[5]);
  const running = runningOf.get(client) ?? new Set();
  const settings = { ...settingsOf(path, partitions, handler, options), running };
  runningOf.set(client, running.add(settings));
  try {
    for await (const { session, stop } of renewedSessions(client, path, options.sessionTimeoutMs, options.signal))
      await new PartitionWorker(session, settings).run(stop);
  } finally {
    running.delete(settings);
  }
}

/** A partition is a number if the worker was given a count, and otherwise one of the names. */
export type PartitionOf<L> = L extends readonly (infer Name)[] ? Name : number;

function settingsOf<P>(
  path: string,
  partitions: unknown,
  handler: WorkerSettings<P>['handler'],
  options: PartitionsOptions<P>,
): Omit<WorkerSettings<P>, 'running'> {
  if (requirePath(path) === '/')
    throw badArguments(`Invalid path: ${describeValue(path)}`, 'Pass an absolute path below the root, such as /orders');
  const byName = new Map(listOf(partitions).map((partition) => [String(partition), partition as P]));
  if (typeof handler !== 'function')
    throw badArguments(`Invalid handler: ${describeValue(handler)}`, 'Pass a function after the partitions', path);
  onlyKnown('withPartitions', options ?? {}, OPTIONS);
  checkCallOptions('withPartitions', options, OPTIONS);
  const { onError, data } = options;
  if (onError !== undefined && typeof onError !== 'function')
    throw badArguments(`Invalid onError: ${describeValue(onError)}`, 'Pass a function');
  if (data !== undefined && typeof data !== 'string')
    throw badArguments(`Invalid data: ${describeValue(data)}`, 'Pass a string');
  integerOption('sessionTimeoutMs', options.sessionTimeoutMs, 1, 86_400_000, 0);
  const rebalanceDelayMs = integerOption('rebalanceDelayMs', options.rebalanceDelayMs, 0, DELAY_MS_MAX, 100);
  const retryDelayMs = integerOption('retryDelayMs', options.retryDelayMs, 0, DELAY_MS_MAX, 1_000);
  return {
    path,
    partitions: byName,
    handler,
    onError: onError && bindContext(onError),
    data,
    rebalanceDelayMs,
    retryDelayMs,
  };
}

function listOf(partitions: unknown): readonly unknown[] {
  const length = Array.isArray(partitions) ? partitions.length : partitions;
  if (typeof length !== 'number' || !Number.isInteger(length) || length < 1 || length > PARTITIONS_MAX) {
    const hint = `Pass a count from 1 to ${PARTITIONS_MAX}, or an array of that many names`;
    throw badArguments(`Invalid partitions: ${describeValue(partitions)}`, hint);
  }
  if (!Array.isArray(partitions)) return Array.from({ length }, (_, index) => index);
  const names = new Set<string>();
  for (const name of partitions as unknown[]) {
    if (!isValidName(name)) {
      const hint = `Pass a string of at most ${NAME_BYTES_MAX} bytes that is a valid znode name, without a slash`;
      throw badArguments(`Invalid partition name: ${describeValue(name)}`, hint);
    }
    if (names.has(name))
      throw badArguments(`The partition ${describeValue(name)} is listed twice`, 'List each name once');
    names.add(name);
  }
  return [...names];
}

function isValidName(name: unknown): name is string {
  if (typeof name !== 'string' || !/^[^/]+$/.test(name)) return false;
  return findPathProblem(`/${name}`) === undefined && new TextEncoder().encode(name).length <= NAME_BYTES_MAX;
}
