import { checkCallOptions } from '../../base/options/call-arguments.js';
import type { ZnodeCalls } from '../../base/api/znode-calls.js';
import type { ConditionalWriteOptions, ReadCallOptions } from '../../base/api/call-options.js';
import type { CreateOptions } from '../../base/api/call-options.js';
import type { CreateResult, PutResult, ReadResult, SetResult, Stat, WriteResult } from '../../base/api/results.js';
import { isZklError } from '../../base/api/zkl-error.js';
import type { CallOptions } from '../../base/api/call-options.js';
import { flag } from '../../base/options/validate.js';
import { convert, type Codec } from './codec.js';
import { TypedWatch, type TypedEvent } from './typed-watch.js';

/** The result of {@link TypedNode.get}. */
export interface TypedValue<T> extends ReadResult {
  readonly value: T;
  readonly stat: Stat;
}

/** Options of {@link TypedNode.update}. */
export interface UpdateOptions extends CallOptions {
  /**
   * Create the znode if it does not exist; `fn` is then called with undefined. Default: false, in
   * which case the call rejects with `NO_NODE`.
   */
  readonly create?: boolean | undefined;
}

/** The result of `update`. */
export interface UpdateResult<T> extends WriteResult {
  /** The value that was written. */
  readonly value: T;
  readonly stat: Stat;
}

/**
 * A znode whose data is a typed value. If a value cannot be encoded or data cannot be decoded, the
 * call rejects with `INVALID_VALUE`.
 *
 * @example
 * ```ts
 * import { createClient, jsonCodec } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const limits = client.node('/config/limits', jsonCodec<{ rps: number }>());
 * await limits.create({ rps: 10 });
 * await limits.update(({ rps }) => ({ rps: rps * 2 }));
 * for await (const { value, error } of limits.watch()) {
 *   if (error === undefined) console.log(value?.rps);
 *   else console.error('the limits stay as they were', error.message);
 * }
 * ```
 */
export class TypedNode<T> {
  readonly path: string;
  readonly #calls: ZnodeCalls;
  readonly #codec: Codec<T>;

  /** Use {@link Calls.node} instead of calling the constructor. */
  constructor(calls: ZnodeCalls, path: string, codec: Codec<T>) {
    this.path = path;
    this.#calls = calls;
    this.#codec = codec;
  }

  /** Creates the znode. */
  async create(value: T, options: CreateOptions = {}): Promise<CreateResult> {
    return this.#calls.create(this.path, await this.#encode(value), options);
  }

  /** Reads the value. */
  async get(options: ReadCallOptions = {}): Promise<TypedValue<T>> {
    const { data, stat, zxid, serverId, leaderId } = await this.#calls.get(this.path, options);
    return { value: await this.#decode(data), stat, zxid, serverId, leaderId };
  }

  /** Replaces the value. */
  async set(value: T, options: ConditionalWriteOptions = {}): Promise<SetResult> {
    return this.#calls.set(this.path, await this.#encode(value), options);
  }

  /** Replaces the value, or creates the znode with its missing parents. */
  async put(value: T, options: CallOptions = {}): Promise<PutResult> {
    return this.#calls.put(this.path, await this.#encode(value), options);
  }

  /**
   * Replaces the value with the result of `fn`, using compare-and-set: it reads the value, calls
   * `fn`, and writes only if the znode has not changed meanwhile. Otherwise it retries, so
   * concurrent updates are never lost. `fn` may be called several times, and should have no side
   * effects.
   *
   * `timeoutMs` and `signal` apply to all attempts together.
   */
  async update(
    fn: (value: T, stat: Stat) => T | Promise<T>,
    options?: UpdateOptions & { readonly create?: false },
  ): Promise<UpdateResult<T>>;
  async update(
    fn: (value: T | undefined, stat: Stat | undefined) => T | Promise<T>,
    options: UpdateOptions & { readonly create: true },
  ): Promise<UpdateResult<T>>;
  async update(
    fn: (value: never, stat: never) => T | Promise<T>,
    options: UpdateOptions = {},
  ): Promise<UpdateResult<T>> {
    checkCallOptions('update', options, ['create']);
    const { signal, timeoutMs } = options;
    const isCreated = flag('create', options.create, false);
    const endsAtMs = timeoutMs === undefined ? undefined : performance.now() + timeoutMs;
    for (;;) {
      const remainingMs = endsAtMs === undefined ? undefined : Math.max(1, Math.floor(endsAtMs - performance.now()));
      const call = { signal, timeoutMs: remainingMs };
      const before = await this.#read(call, isCreated);
      const value = await fn(before?.value as never, before?.stat as never);
      try {
        const { zxid, stat, serverId, leaderId } =
          before === undefined
            ? await this.create(value, call)
            : await this.set(value, { ...call, version: before.stat.version });
        return { value, stat, zxid, serverId, leaderId };
      } catch (error) {
        const isRaced = isZklError(error, 'BAD_VERSION') || (isCreated && isLostRace(error, before !== undefined));
        // Stop at the deadline, in case other writers keep winning the race.
        if (!isRaced || (endsAtMs !== undefined && performance.now() >= endsAtMs)) throw error;
      }
    }
  }

  /**
   * Yields the current value and then every change, in order. The value is undefined while the
   * znode does not exist. Data that cannot be decoded is reported in `error`, together with the
   * last valid value. The watch stops when the loop is left, the signal is aborted, or the client
   * is closed.
   */
  watch(options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<TypedEvent<T>, void, undefined> {
    const watch = this.#calls.watch(this.path, { ...options, scope: 'node', data: true, snapshot: true });
    return new TypedWatch(watch, (data) => this.#decode(data));
  }

  async #read(call: CallOptions, mayBeAbsent: boolean): Promise<TypedValue<T> | undefined> {
    try {
      return await this.get(call);
    } catch (error) {
      if (mayBeAbsent && isZklError(error, 'NO_NODE')) return undefined;
      throw error;
    }
  }

  #encode(value: T) {
    return convert(this.path, 'The value cannot be encoded', () => this.#codec.encode(value));
  }

  #decode(data: Uint8Array | null): Promise<T> {
    return convert(this.path, 'The data cannot be decoded', () => this.#codec.decode(data));
  }
}

/** Whether another client created or deleted the znode after we read it. */
function isLostRace(error: unknown, wasThere: boolean): boolean {
  return wasThere ? isZklError(error, 'NO_NODE') : isZklError(error, 'NODE_EXISTS');
}
