import { checkArguments, checkCallOptions, copyOptions } from '../../base/options/call-arguments.ts';
import type { ZnodeCalls } from '../../base/api/znode-calls.ts';
import type { ConditionalWriteOptions, ReadCallOptions } from '../../base/api/call-options.ts';
import type { CreateOptions, DataInput, PutOptions } from '../../base/api/call-options.ts';
import type { CreateResult, PutResult, ReadResult, SetResult, Stat, WriteResult } from '../../base/api/results.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import type { CallOptions } from '../../base/api/call-options.ts';
import { flag, zxid as requireZxid } from '../../base/options/validate.ts';
import { refusalText } from '../../transport/errors/refusal-text.ts';
import { isThenable } from '../../base/promises/is-thenable.ts';
import { CANNOT_ENCODE, convert, encodeEdit, invalidValue, keepsFields, type Codec } from './codec.ts';
import { TypedWatch, type TypedEvent } from './typed-watch.ts';
import { sharedDeadline, updateZnode } from './update-znode.ts';
import { compoundWrite } from '../compound-write.ts';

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
 * A znode stores a schema's *input*, and a read returns its *output*. The two differ if the schema
 * converts values, as from seconds to milliseconds.
 *
 * - {@link TypedNode.update} takes the output. Unchanged and unknown fields keep their stored
 *   value. A change is refused if the schema would ignore it, or convert it again.
 * - `set` with `mzxid`, and `compareAndSet`, take the input in the changed fields. Unchanged and
 *   unknown fields keep their stored value. A change is refused if the schema would ignore it.
 * - `create`, `put`, and `set` without `mzxid` take the input, and replace the whole value. They
 *   are refused if the schema finds it invalid.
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
    checkArguments('create(value, options)', options, arguments[2]);
    return this.#write(value, (data) => this.#calls.create(this.path, data, options));
  }

  /** Reads the value. */
  async get(options: ReadCallOptions = {}): Promise<TypedValue<T>> {
    checkArguments('get(options)', options, arguments[1]);
    const { data, stat, zxid, serverId, leaderId } = await this.#calls.get(this.path, options);
    return { value: await this.#decode(data), stat, zxid, serverId, leaderId };
  }

  /**
   * Replaces the value. With `mzxid`, the value counts as an edit of the one that was read: JSON
   * fields that are unchanged, or that the schema lacks, keep their stored value.
   */
  async set(value: T, options: ConditionalWriteOptions = {}): Promise<SetResult> {
    checkArguments('set(value, options)', options, arguments[2]);
    if (options?.mzxid === undefined || !keepsFields(this.#codec))
      return this.#write(value, (data) => this.#calls.set(this.path, data, options));
    return compoundWrite(this.#calls, () => this.#edit(value, options));
  }

  async #edit(value: T, options: ConditionalWriteOptions): Promise<SetResult> {
    const call = sharedDeadline(options);
    const { data, stat } = await this.#calls.get(this.path, call());
    if (stat.mzxid !== requireZxid('mzxid', options.mzxid)) {
      const text = refusalText('BAD_VERSION', this.path, { told: '', address: '' });
      throw makeError({ ...text, code: 'BAD_VERSION', outcome: 'rejected', path: this.path });
    }
    const edited = await encodeEdit(this.path, this.#codec, { value, data, changes: 'input' });
    return this.#calls.set(this.path, edited, { ...options, ...call() });
  }

  /** Replaces the value, or creates the znode with its missing parents, also with a TTL. */
  async put(value: T, options: PutOptions = {}): Promise<PutResult> {
    checkArguments('put(value, options)', options, arguments[2]);
    return this.#write(value, (data) => this.#calls.put(this.path, data, options));
  }

  /**
   * Replaces the value with the result of `fn`, using compare-and-set: it reads the value, calls
   * `fn`, and writes only if the znode has not changed meanwhile. Otherwise it retries, so
   * concurrent updates are never lost. `fn` may be called several times, and should have no side
   * effects. `timeoutMs` and `signal` apply to all attempts together.
   *
   * *Concurrent updates* of one znode by one client or session take turns, so that 100 calls make
   * 100 attempts. The wait counts towards `timeoutMs`, and no order is guaranteed. If an attempt
   * takes over 250 ms, others start beside it. So a function that hangs, or awaits another update,
   * does not stop them.
   *
   * *In JSON*, only what `fn` changed is written. Other fields keep their stored value, also those
   * that the schema transforms or lacks. Removing an object also removes its unknown fields.
   *
   * The client reads the result back through the schema before it sends it. It refuses the edit
   * with `INVALID_VALUE` if readers would not get what you gave, as when the schema would convert
   * seconds to milliseconds again, or if data that the schema does not show would be destroyed. The
   * schema may still normalize what you gave (trim, sort, limit, fill in defaults), and compute
   * other fields from it. To make a refused edit, use `jsonCodec()` without a schema.
   *
   * *Arrays*: an element keeps its unknown fields if you move it, or edit it at its index. The
   * client recognises it by its `id`, `key` or `name`, or else by its unchanged fields. Where that
   * leaves doubt, the write is refused, because unknown fields could end up in the wrong element.
   * Then remove, add and edit elements in separate updates.
   *
   * *Older layouts*: a schema may accept both `{ "seconds": 5 }` and a newer
   * `{ "timeoutMs": 5000 }`. If the stored layout has no place for your change, the client stores
   * the object in the new layout. It drops the renamed field `seconds`, and keeps unknown fields.
   * To tell the two apart, it validates altered copies of the data, so a schema must have no side
   * effects. After 8 MB of copies it stops, and keeps the remaining fields.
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
    checkArguments('update(fn, options)', options, arguments[2]);
    checkCallOptions('update', options, ['create']);
    return updateZnode(this.#calls, this.path, {
      ifMissing: flag('create', options.create, false) ? 'create' : 'reject',
      call: sharedDeadline(options),
      edit: async (before) => {
        const value = await fn((before && (await this.#decode(before.data))) as never, before?.stat as never);
        const data = await encodeEdit(this.path, this.#codec, { value, data: before?.data, changes: 'output' });
        return { value, data };
      },
    });
  }

  /**
   * Yields the current value and then every change, in order. The value is undefined while the
   * znode does not exist. Data that cannot be decoded is reported in `error`, together with the
   * last valid value. The watch stops when the loop is left, the signal is aborted, or the client
   * is closed.
   */
  watch(options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<TypedEvent<T>, void, undefined> {
    checkArguments('watch(options)', options, arguments[1]);
    const watch = this.#calls.watch(this.path, { ...copyOptions(options), scope: 'node', data: true, snapshot: true });
    return new TypedWatch(watch, (data) => this.#decode(data));
  }

  /** Sends the write at once if the codec is synchronous, so that no later call overtakes it. */
  #write<R>(value: T, send: (data: DataInput) => Promise<R>): Promise<R> {
    let data: DataInput | Promise<DataInput>;
    try {
      data = this.#codec.encode(value);
    } catch (cause) {
      throw invalidValue(this.path, CANNOT_ENCODE, cause);
    }
    if (!isThenable(data)) return send(data as DataInput);
    return compoundWrite(this.#calls, async () => send(await convert(this.path, CANNOT_ENCODE, () => data)));
  }

  #decode(data: Uint8Array | null): Promise<T> {
    return convert(this.path, 'The data of the znode cannot be decoded', () => this.#codec.decode(data));
  }
}
