import { join } from 'node:path';
import { createClient, type Client, type NodeClientOptions } from '@zkl/client-sdk';
import { keyOf, type Args } from './protocol.ts';

/** SDK clients, each with its own connection. */
export class SdkClients {
  readonly all: readonly Client[];
  readonly value: Uint8Array;
  readonly #options: NodeClientOptions;

  constructor(args: Args) {
    const directory = args.text('tls-directory', '');
    const file = (name: string): string => join(directory, name);
    const tls =
      directory === '' ? undefined : { caFile: file('ca.pem'), certFile: file('ops.pem'), keyFile: file('ops.key') };
    this.#options = { endpoints: args.text('endpoints', '').split(','), tls, timeoutMs: 30_000 };
    this.all = Array.from({ length: args.number('connections', 1) }, () => this.another());
    this.value = new Uint8Array(args.number('value-bytes', 256)).fill(122);
  }

  another(): Client {
    return createClient(this.#options);
  }

  of(index: number): Client {
    return this.all[index % this.all.length] as Client;
  }

  /** Creates the znodes that a load cycles through. */
  async prepareKeys(count: number): Promise<string[]> {
    const client = this.of(0);
    await client.create('/bench', null, { ifAbsent: true });
    const keys = Array.from({ length: count }, (_, index) => keyOf(index));
    await Promise.all(keys.map((key) => client.create(key, this.value, { ifAbsent: true })));
    // Each client connects before anything is measured.
    await Promise.all(this.all.map((each) => each.get(keyOf(0))));
    return keys;
  }
}

/** One call of a load. */
export type Call = (client: Client, key: string) => Promise<unknown>;

/** @throws RangeError for an unknown operation. */
export function callOf(op: string, value: Uint8Array): Call {
  switch (op) {
    case 'set':
      return (client, key) => client.set(key, value);
    case 'get':
      return (client, key) => client.get(key);
    case 'get-local':
      return (client, key) => client.get(key, { consistency: 'local' });
    default:
      throw new RangeError(`unknown op "${op}"`);
  }
}
