import type { CallOptions } from '../../base/api/call-options.js';
import type { GetResult } from '../../base/api/results.js';
import { makeError } from '../../base/api/zkl-error.js';
import { checkArguments, checkCallOptions, copyOptions } from '../../base/options/call-arguments.js';
import { badArguments, show, wholeNumber } from '../../base/options/validate.js';
import { joinSignals } from '../../base/signals/join-signals.js';
import { onAbort } from '../../base/signals/on-abort.js';
import type { Client } from '../../client/api/client.js';
import { convert, encodeEdit, type Codec } from '../../client/typed-znode/codec.js';
import type { UpdateResult } from '../../client/typed-znode/typed-node.js';
import { sharedDeadline, updateZnode } from '../../client/typed-znode/update-znode.js';
import { differences, isEqualAt } from '../../client/typed-znode/value-shape.js';
import { TIMEOUT_MS_MAX } from '../../engine/shared/resolve-options.js';
import { diagnosticsOf } from '../internal/internals-of.js';
import { deepCopy, type ProtectedValue } from './protected-value.js';
import { compoundWrite } from '../../client/compound-write.js';

/** What a live value showed when `set` was called. */
interface Seen<T> {
  readonly value: T;
  /** The zxid at which it was the znode's value. Undefined before the first valid read. */
  readonly zxid: bigint | undefined;
}

/** The writes of one live value. Each reads the znode first, so that it knows what it replaces. */
export class LiveWriter<T> {
  readonly #client: Client;
  readonly #path: string;
  readonly #codec: Codec<T>;
  readonly #default: T;
  #earlierSets: Promise<unknown> = Promise.resolve();
  #pendingSets = 0;
  #lastSetZxid: bigint | undefined;

  constructor(client: Client, path: string, codec: Codec<T>, fallback: T) {
    this.#client = client;
    this.#path = path;
    this.#codec = codec;
    this.#default = fallback;
  }

  /** Implements `LiveValue.update`. */
  update(fn: (value: T) => T | Promise<T>, options: CallOptions, extra?: unknown): Promise<UpdateResult<T>> {
    checkArguments('update(fn, options)', options, extra);
    checkCallOptions('update', options, []);
    if (typeof fn !== 'function') throw badArguments(`Invalid function for update: ${show(fn)}`, 'Pass a function');
    return updateZnode(this.#client, this.#path, {
      ifMissing: 'createWithParents',
      call: sharedDeadline(options),
      edit: async (before) => {
        const stored = await this.#decode(before);
        const value = await fn(stored === undefined ? deepCopy(this.#default) : stored.value);
        const edit = { value, data: stored?.data, seen: this.#default, changes: 'output' } as const;
        return { value, data: await encodeEdit(this.#path, this.#codec, edit) };
      },
    });
  }

  /** Implements `LiveValue.set`. Calls take effect in their order. */
  set(
    value: T,
    shown: ProtectedValue<T>,
    shownZxid: bigint | undefined,
    options: CallOptions,
    extra?: unknown,
  ): Promise<UpdateResult<T>> {
    checkArguments('set(value, options)', options, extra);
    checkCallOptions('set', options, []);
    const defaultMs = diagnosticsOf(this.#client).timeoutMs;
    const timeoutMs = wholeNumber('timeoutMs', options.timeoutMs, 1, TIMEOUT_MS_MAX, defaultMs);
    const lost = shown.takeLostEdit(value);
    if (lost !== undefined) {
      const what = `An edit of ${lost} was undone and is missing from the new value, so nothing was written`;
      throw badArguments(what, 'Make the change inside update(fn)', this.#path);
    }
    const seen = { value: shown.original, zxid: shownZxid };
    const [copy, call] = [deepCopy(value), sharedDeadline({ ...copyOptions(options), timeoutMs })];
    const queue = this.#pendingSets++ > 0 ? this : undefined;
    const write = (): Promise<UpdateResult<T>> => this.#set(copy, seen, call).finally(() => (this.#pendingSets -= 1));
    const written = compoundWrite(this.#client, write, queue);
    this.#earlierSets = Promise.allSettled([this.#earlierSets, written]).then(() => undefined);
    return written;
  }

  async #set(value: T, seen: Seen<T>, call: () => CallOptions): Promise<UpdateResult<T>> {
    await this.#awaitEarlierSets(call());
    const written = await updateZnode(this.#client, this.#path, {
      ifMissing: 'createWithParents',
      skipsTurns: true,
      call,
      edit: async (before) => {
        const stored = await this.#decode(before);
        if (stored !== undefined) this.#checkSeen(value, seen, stored);
        const edit = { value, data: stored?.data, seen: seen.value, changes: 'input' } as const;
        return { value, data: await encodeEdit(this.#path, this.#codec, edit) };
      },
    });
    this.#lastSetZxid = written.stat.mzxid;
    return written;
  }

  /** Returns early if the signal is aborted, which the next call then reports. */
  async #awaitEarlierSets({ signal, timeoutMs }: CallOptions): Promise<void> {
    using limit = joinSignals([signal], timeoutMs);
    await Promise.race([this.#earlierSets, new Promise<void>((resolve) => onAbort(limit.signal, resolve))]);
    if (!limit.signal.aborted || signal?.aborted === true) return;
    const message = 'An earlier set of this live value has not finished in time, so nothing was written. Try again';
    throw makeError({ code: 'TIMEOUT', message, outcome: 'rejected', retryable: true, path: this.#path });
  }

  /** Rejects a `set` that would undo a write which the live value had not shown. */
  #checkSeen(value: T, seen: Seen<T>, stored: Stored<T>): void {
    if (stored.mzxid === this.#lastSetZxid || stored.mzxid <= (seen.zxid ?? -1n)) return;
    const lost = differences(stored.value, value).find(
      (field) => seen.zxid === undefined || (field.length > 0 && isEqualAt(seen.value, value, field)),
    );
    if (lost === undefined) return;
    const message =
      `The live value had not yet received the last change of ${lost.join('.') || 'its znode'}, ` +
      'which set would undo, so nothing was written. Use update(fn)';
    throw makeError({ code: 'BAD_VERSION', message, outcome: 'rejected', path: this.#path });
  }

  /** Undefined if the znode holds nothing that a write could destroy. */
  async #decode(znode: GetResult | undefined): Promise<Stored<T> | undefined> {
    if (znode === undefined) return undefined;
    const { data, stat } = znode;
    try {
      const what = 'Nothing was written, because the stored data are invalid (client.put replaces them)';
      const value = await convert(this.#path, what, () => this.#codec.decode(data));
      return value === undefined ? undefined : { value, data, mzxid: stat.mzxid };
    } catch (error) {
      if (data === null || data.length === 0) return undefined;
      throw error;
    }
  }
}

interface Stored<T> {
  readonly value: T;
  readonly data: Uint8Array | null;
  readonly mzxid: bigint;
}
