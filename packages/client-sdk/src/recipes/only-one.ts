import { TTL_MS_MAX } from '@zkl/wire';
import type { Calls } from '../client/api/calls.ts';
import type { CallOptions } from '../base/api/call-options.ts';
import { badArguments, describeValue, integerOption } from '../base/options/validate.ts';
import { Work } from '../engine/work/run-user-function.ts';
import { acquireOrUndo } from './internal/acquire-or-undo.ts';
import { createClaim } from './internal/create-ttl-claim.ts';
import { checkArguments, checkCallOptions } from '../base/options/call-arguments.ts';
import { reasonOf } from './internal/until-aborted.ts';
import { removeOwn } from './internal/ownership/own-znode.ts';
import { drainOf } from './internal/internals-of.ts';
import { requirePath } from '../base/options/path.ts';
import { rewordError } from './internal/reword-error.ts';

/** Options of {@link onlyOne}. */
export interface OnlyOneOptions {
  /**
   * How long other runs are skipped after a run has started, in milliseconds. It must be longer
   * than the clock skew between the machines, and shorter than the interval between runs. With a
   * cron schedule, use half the interval. With `setInterval`, use 90 % of it, because each machine
   * counts from its own start and so calls at a different time.
   */
  readonly quietMs: number;
  /** The parent znode of the jobs' claims. Default: `/only-one`. */
  readonly path?: string | undefined;
  /**
   * How long the start of the job may be delayed while the cluster does not respond, in
   * milliseconds. Default: the client's `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
  /** Once it is aborted, calls reject with its reason and start no run. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Wraps `fn` so that only one machine runs it at each scheduled time. Pass the result to the
 * scheduler instead of `fn`.
 *
 * Guarantees: once a run has started, no other run starts on any machine for `quietMs`. The clocks
 * of different machines are never compared.
 *
 * Not guaranteed: that the job completes. If the job fails or its machine dies, no other machine
 * runs it until the next scheduled time. For work that must be done, use `schedule`. A run that
 * takes longer than `quietMs` can overlap the next one; to prevent that, take a lock in the job.
 *
 * @param calls - A client.
 * @param name - The name of the job, without a slash. It must be the same on all machines.
 * @returns A function that resolves with the result of `fn`, or with undefined if another machine
 *   ran the job. It rejects with any error of `fn`, or with a {@link ZklError} if the cluster did
 *   not respond in time, in which case `fn` was not called.
 * @throws {@link BadArgumentsError}
 *
 * @example
 * ```ts
 * import { createClient, onlyOne } from '@zkl/client-sdk';
 *
 * const client = createClient('zkl://127.0.0.1:7001');
 * async function run() {
 *   const response = await fetch('https://example.org/backup', { method: 'POST' });
 *   if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * }
 * const backup = onlyOne(client, 'backup', { quietMs: 54_000 }, run);
 * setInterval(() => backup().catch(console.error), 60_000);
 * ```
 */
export function onlyOne<This, A extends unknown[], T>(
  calls: Pick<Calls, 'create' | 'transaction'>,
  name: string,
  options: OnlyOneOptions,
  fn: (this: This, ...args: A) => T | Promise<T>,
): (this: This, ...args: A) => Promise<T | undefined> {
  checkArguments('onlyOne(calls, name, options, fn)', options, arguments[4]);
  if (typeof name !== 'string') throw badArguments(`Invalid job name: ${describeValue(name)}`, 'Pass a string');
  if (name === '' || name.includes('/'))
    throw badArguments(
      `Invalid job name: ${describeValue(name)}`,
      'Pass a name without a slash; the option path sets the parent znode',
    );
  if (typeof options !== 'object' || options === null || options.quietMs === undefined)
    throw badArguments(
      `The job ${describeValue(name)} has no quietMs`,
      'Pass a duration in milliseconds, such as half the period of a cron schedule, or 90 % of a setInterval',
    );
  checkCallOptions('onlyOne', options, ['quietMs', 'path']);
  if (typeof fn !== 'function')
    throw badArguments(`Invalid function for the job ${describeValue(name)}: ${describeValue(fn)}`, 'Pass a function');
  const { quietMs, path = '/only-one', timeoutMs, signal } = options;
  const turns = new Turns(calls, requirePath(`${path}/${name}`), integerOption('quietMs', quietMs, 1, TTL_MS_MAX, 1));
  const drain = drainOf(calls);
  const task = { name: `The job ${name}`, path: `${path}/${name}` };
  const takeTurn = async (): Promise<bigint | undefined> => {
    using wait = drain.wait();
    // A turn that is won too late would keep the other machines from running the job.
    const undo = (czxid: bigint | undefined): unknown => czxid && removeOwn(calls, { path: task.path, czxid });
    return await acquireOrUndo(drain, wait.signal, () => turns.take({ timeoutMs, signal }), undo);
  };
  return async function (...args) {
    const turn = await takeTurn().catch((error: unknown) => {
      throw rewordError('onlyOne', reasonOf(error, signal));
    });
    return turn === undefined ? undefined : new Work(drain, task).run(() => fn.apply(this, args));
  };
}

/**
 * Grants turns that are at least `apartMs` apart. A turn is a TTL znode. The cluster may delete it
 * late, by minutes if the servers were restarted, so each client also times the last turn that it
 * saw, and replaces the znode itself once that time has passed.
 */
class Turns {
  readonly #calls: Pick<Calls, 'create' | 'transaction'>;
  readonly #path: string;
  readonly #apartMs: number;
  /** The last turn that this client saw, and when it first saw it, on the monotonic clock. */
  #last: { readonly czxid: bigint; readonly at: number } | undefined;

  constructor(calls: Pick<Calls, 'create' | 'transaction'>, path: string, apartMs: number) {
    this.#calls = calls;
    this.#path = path;
    this.#apartMs = apartMs;
  }

  /** Resolves with the czxid of the turn, if this client has won it. */
  async take(call: CallOptions): Promise<bigint | undefined> {
    const path = this.#path;
    const ttlMs = this.#apartMs;
    for (;;) {
      const { created, stat } = await createClaim(this.#calls, path, null, ttlMs, call);
      if (created || this.#last?.czxid !== stat.czxid) {
        this.#last = { czxid: stat.czxid, at: performance.now() };
        return created ? stat.czxid : undefined;
      }
      if (performance.now() - this.#last.at < ttlMs) return undefined;
      // The turn is overdue. Only one client can replace it; the others see the new turn when they
      // retry.
      const next = this.#calls.transaction().when(path, { czxid: stat.czxid }).delete(path);
      const { branch, zxid } = await next.create(path, null, { mode: 'ttl', ttlMs }).otherwise().commit(call);
      if (branch === 'else') continue;
      this.#last = { czxid: zxid, at: performance.now() };
      return zxid;
    }
  }
}
