/**
 * A counter and an atomic value, each in one znode.
 *
 * Guarantees: every change is applied exactly once, on top of the one before. Reads are
 * linearizable.
 *
 * Not guaranteed: speed when many change it at once: one succeeds at a time, and the others try
 * again. It is not made for thousands of changes a second.
 */
import type { Calls } from '../api/calls.js';
import type { ReadCallOptions } from '../api/call-options.js';
import { type Codec, type StandardSchema } from '../typed-znode/codec.js';
import type { TypedNode, TypedValue, UpdateOptions, UpdateResult } from '../typed-znode/typed-node.js';
import { isZklError } from '../api/zkl-error.js';

const integers: Codec<bigint> = {
  encode: (value) => String(value),
  decode: (data) => {
    const text = new TextDecoder().decode(data ?? new Uint8Array(0));
    if (!/^-?\d+$/.test(text)) throw new TypeError('not an integer');
    return BigInt(text);
  },
};

/**
 * A whole number of any size, 0 at first, on a path whose parent exists. The header of this file
 * has its guarantees.
 */
export class Counter {
  readonly #node: TypedNode<bigint>;

  /** @param calls - A client, or a session. */
  constructor(calls: Calls, path: string) {
    this.#node = calls.node(path, integers);
  }

  async get(options: ReadCallOptions = {}): Promise<bigint> {
    try {
      return (await this.#node.get(options)).value;
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) return 0n;
      throw error;
    }
  }

  /** Adds a number. Resolves with the sum. */
  async add(by: bigint | number = 1n, options: Omit<UpdateOptions, 'create'> = {}): Promise<bigint> {
    const { value } = await this.#node.update((now) => (now ?? 0n) + BigInt(by), { ...options, create: true });
    return value;
  }
}

/**
 * A value of any type, on a path whose parent exists. The header of this file has its guarantees.
 */
export class AtomicValue<T> {
  readonly #node: TypedNode<T>;

  /** @param codec - As of `client.node`. */
  constructor(calls: Calls, path: string, codec: Codec<T> | StandardSchema<T>) {
    this.#node = calls.node(path, codec);
  }

  /** Reads the value. Resolves with undefined while it was never set. */
  async get(options: ReadCallOptions = {}): Promise<TypedValue<T> | undefined> {
    try {
      return await this.#node.get(options);
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) return undefined;
      throw error;
    }
  }

  /**
   * Replaces the value by what `fn` makes of it. `fn` may be called several times, and with
   * undefined while the value was never set.
   */
  update(
    fn: (value: T | undefined) => T | Promise<T>,
    options: Omit<UpdateOptions, 'create'> = {},
  ): Promise<UpdateResult<T>> {
    return this.#node.update(fn, { ...options, create: true });
  }

  /**
   * Sets the value if it is still what `get` showed. Resolves with false when somebody was faster.
   */
  async compareAndSet(seen: Pick<TypedValue<T>, 'stat'> | undefined, value: T): Promise<boolean> {
    try {
      if (seen === undefined) await this.#node.create(value);
      else await this.#node.set(value, { version: seen.stat.version });
      return true;
    } catch (error) {
      if (isZklError(error, 'BAD_VERSION') || isZklError(error, 'NODE_EXISTS') || isZklError(error, 'NO_NODE'))
        return false;
      throw error;
    }
  }
}
