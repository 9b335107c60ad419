import type { CallOptions } from '../../base/api/call-options.ts';
import type { GetResult } from '../../base/api/results.ts';
import { checkArguments, checkCallOptions } from '../../base/options/call-arguments.ts';
import { badArguments, describeValue } from '../../base/options/validate.ts';
import type { Client } from '../../client/api/client.ts';
import { convert, encodeEdit, type Codec } from '../../client/typed-znode/codec.ts';
import type { UpdateResult } from '../../client/typed-znode/typed-node.ts';
import { sharedDeadline, updateZnode } from '../../client/typed-znode/update-znode.ts';
import { deepCopy } from './defensive-copy.ts';

/** The writes of one live value. Each reads the znode first, so that it knows what it replaces. */
export class LiveWriter<T> {
  readonly #client: Client;
  readonly #path: string;
  readonly #codec: Codec<T>;
  readonly #default: T;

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
    if (typeof fn !== 'function')
      throw badArguments(`Invalid function for update: ${describeValue(fn)}`, 'Pass a function');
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

  /** Undefined if the znode holds nothing that a write could destroy. */
  async #decode(znode: GetResult | undefined): Promise<Stored<T> | undefined> {
    if (znode === undefined) return undefined;
    const { data } = znode;
    try {
      const what = 'Nothing was written, because the stored data are invalid (client.put replaces them)';
      const value = await convert(this.#path, what, () => this.#codec.decode(data));
      return value === undefined ? undefined : { value, data };
    } catch (error) {
      if (data === null || data.length === 0) return undefined;
      throw error;
    }
  }
}

interface Stored<T> {
  readonly value: T;
  readonly data: Uint8Array | null;
}
