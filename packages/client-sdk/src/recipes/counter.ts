import type { Calls } from '../client/api/calls.ts';
import type { ReadCallOptions } from '../base/api/call-options.ts';
import { type Codec, type StandardSchema } from '../client/typed-znode/codec.ts';
import type { TypedNode, TypedValue, UpdateOptions, UpdateResult } from '../client/typed-znode/typed-node.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import { checkArguments, refuseArguments, copyOptions } from '../base/options/call-arguments.ts';

const integers: Codec<bigint> = {
  encode: (value) => String(value),
  decode: (data) => {
    const text = new TextDecoder().decode(data ?? new Uint8Array(0)).trim();
    if (!/^-?\d+$/.test(text)) throw new TypeError('not an integer');
    return BigInt(text);
  },
};

/**
 * An integer of any size, initially 0, at a path whose parent must exist.
 *
 * Guarantees: every update is applied exactly once, to the result of the previous update. Reads are
 * linearizable.
 *
 * Not guaranteed: throughput under contention. Updates use compare-and-set, so one succeeds at a
 * time and the others retry. This is not meant for thousands of updates per second.
 */
export class Counter {
  readonly #value: AtomicValue<bigint>;

  /** @param calls - A client, or a session. */
  constructor(calls: Calls, path: string) {
    checkArguments('new Counter(calls, path)', undefined, arguments[2]);
    this.#value = new AtomicValue<bigint>(calls, path, integers);
  }

  async get(options: ReadCallOptions = {}): Promise<bigint> {
    checkArguments('get(options)', options, arguments[1]);
    return (await this.#value.get(options))?.value ?? 0n;
  }

  /** Adds a number. Resolves with the new value. */
  async add(by: bigint | number = 1n, options: Omit<UpdateOptions, 'create'> = {}): Promise<bigint> {
    checkArguments('add(by, options)', options, arguments[2]);
    const { value } = await this.#value.update((now) => (now ?? 0n) + BigInt(by), options);
    return value;
  }
}

/**
 * A value of any type, at a path whose parent must exist. It has the guarantees of
 * {@link Counter}.
 */
export class AtomicValue<T> {
  readonly #node: TypedNode<T>;

  /** @param codec - A codec or schema, as for `client.node`. */
  constructor(calls: Calls, path: string, codec: Codec<T> | StandardSchema<T>) {
    checkArguments('new AtomicValue(calls, path, codec)', undefined, arguments[3]);
    this.#node = calls.node(path, codec);
  }

  /** Reads the value. Resolves with undefined if it has never been set. */
  async get(options: ReadCallOptions = {}): Promise<TypedValue<T> | undefined> {
    checkArguments('get(options)', options, arguments[1]);
    try {
      return await this.#node.get(options);
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) return undefined;
      throw error;
    }
  }

  /**
   * Replaces the value with the result of `fn`. `fn` is called again after a conflicting update,
   * and receives undefined if the value has never been set.
   */
  update(
    fn: (value: T | undefined) => T | Promise<T>,
    options: Omit<UpdateOptions, 'create'> = {},
  ): Promise<UpdateResult<T>> {
    return (
      refuseArguments('update(fn, options)', options, arguments[2]) ??
      this.#node.update(fn, { ...copyOptions(options), create: true })
    );
  }

  /**
   * Sets the value if it has not changed since `get` returned `seen`. Resolves with false if it
   * has.
   */
  async compareAndSet(seen: Pick<TypedValue<T>, 'stat'> | undefined, value: T): Promise<boolean> {
    checkArguments('compareAndSet(seen, value)', undefined, arguments[2]);
    try {
      if (seen === undefined) await this.#node.create(value);
      else await this.#node.set(value, { mzxid: seen.stat.mzxid, version: seen.stat.version });
      return true;
    } catch (error) {
      if (isZklError(error, 'BAD_VERSION') || isZklError(error, 'NODE_EXISTS') || isZklError(error, 'NO_NODE'))
        return false;
      throw error;
    }
  }
}
