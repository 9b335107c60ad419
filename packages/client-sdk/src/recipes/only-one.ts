/**
 * A job that every machine starts at about the same time, and only one runs: for schedulers that do
 * not tell a job its planned time.
 *
 * Guarantees: after one run has begun, no other begins for `quietMs`, on no machine. Clocks of
 * different machines are not compared.
 *
 * Not guaranteed: that the job is done. If the machine that runs it dies, or the job fails, nobody
 * else runs it until the next time. For work that must be done take `run-once`.
 */
import { TTL_MS_MAX } from '@zkl/wire';
import type { Calls } from '../api/calls.js';
import type { CallOptions } from '../api/call-options.js';
import { badArguments, onlyKnown, show, wholeNumber } from '../options/validate.js';
import { createClaim } from './create-claim.js';

/** Options of {@link onlyOne}. */
export interface OnlyOneOptions {
  /**
   * For how long after a run has begun no other one begins, in milliseconds. It is longer than the
   * clocks of the machines are apart, and shorter than the time between two runs. Half of that time
   * is a good choice.
   */
  readonly quietMs: number;
  /** The folder of the claims. Default: `/only-one`. */
  readonly path?: string | undefined;
  /** How late the job may begin, while the cluster does not answer. Default: that of the client. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Makes a function that only one machine runs at a time of its schedule. Hand it to the scheduler
 * in place of `fn`.
 *
 * @param calls - A client.
 * @param name - The name of the job, without a slash. It is the same on all machines.
 * @returns A function that resolves with what `fn` returns, or with undefined when the job was run
 *   elsewhere. It rejects with what `fn` throws; and with a {@link ZklError} when the cluster did
 *   not answer in time: then `fn` was not called.
 * @throws {@link BadArgumentsError}
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { onlyOne } from '@zkl/client-sdk/recipes/only-one';
 *
 * const client = createClient('zkl://127.0.0.1:7001');
 * const run = () => fetch('https://example.org/backup');
 * const backup = onlyOne(client, 'backup', { quietMs: 30_000 }, run);
 * setInterval(() => backup().catch(console.error), 60_000);
 * ```
 */
export function onlyOne<This, A extends unknown[], T>(
  calls: Pick<Calls, 'create' | 'transaction'>,
  name: string,
  options: OnlyOneOptions,
  fn: (this: This, ...args: A) => T | Promise<T>,
): (this: This, ...args: A) => Promise<T | undefined> {
  if (typeof name !== 'string') throw badArguments(`Invalid job name: ${show(name)}`, 'Pass a string');
  if (name === '' || name.includes('/'))
    throw badArguments(
      `Invalid job name: ${show(name)}`,
      'Pass a name without a slash; the option path sets the parent znode',
    );
  if (typeof options !== 'object' || options === null || options.quietMs === undefined)
    throw badArguments(
      `The job ${show(name)} has no quietMs`,
      'Pass a duration in milliseconds, such as half the time between runs',
    );
  onlyKnown('onlyOne', options, ['quietMs', 'path', 'timeoutMs']);
  if (typeof fn !== 'function')
    throw badArguments(`Invalid function for the job ${show(name)}: ${show(fn)}`, 'Pass a function');
  const { quietMs, path = '/only-one', timeoutMs } = options;
  const turns = new Turns(calls, `${path}/${name}`, wholeNumber('quietMs', quietMs, 1, TTL_MS_MAX, 1));
  return async function (...args) {
    return (await turns.take({ timeoutMs })) ? fn.apply(this, args) : undefined;
  };
}

/**
 * Turns that are apart by a time. The cluster forgets a turn after that time, but it may take
 * longer: minutes, when its servers were restarted. So whoever has seen a turn counts as well.
 */
class Turns {
  readonly #calls: Pick<Calls, 'create' | 'transaction'>;
  readonly #path: string;
  readonly #apartMs: number;
  /** The last turn that was seen, and since when it is known here, on a clock that nobody sets. */
  #last: { readonly czxid: bigint; readonly at: number } | undefined;

  constructor(calls: Pick<Calls, 'create' | 'transaction'>, path: string, apartMs: number) {
    this.#calls = calls;
    this.#path = path;
    this.#apartMs = apartMs;
  }

  async take(call: CallOptions): Promise<boolean> {
    const path = this.#path;
    const ttlMs = this.#apartMs;
    for (;;) {
      const { created, stat } = await createClaim(this.#calls, path, null, ttlMs, call);
      if (created || this.#last?.czxid !== stat.czxid) {
        this.#last = { czxid: stat.czxid, at: performance.now() };
        return created;
      }
      if (performance.now() - this.#last.at < ttlMs) return false;
      // Of several that see that it is over one replaces it. The others see the next one then.
      const next = this.#calls.transaction().when(path, { czxid: stat.czxid }).delete(path);
      const { branch, zxid } = await next.create(path, null, { mode: 'ttl', ttlMs }).commit(call);
      if (branch === 'else') continue;
      this.#last = { czxid: zxid, at: performance.now() };
      return true;
    }
  }
}
