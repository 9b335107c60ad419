import { randomBytes } from 'node:crypto';
import { ZklError, type Client } from '@zkl/client-sdk';

/** What a znode counts towards the data limit, apart from its value. */
const ZNODE_BYTES = 170;

const IN_FLIGHT_BYTES = 4_000_000;
const IN_FLIGHT_MAX = 2_000;
const FILLER = randomBytes(100_000);

/** The writes that keep a cluster at its data limit. */
export class FullTree {
  readonly #client: Client;
  readonly #value: Uint8Array;
  readonly #dataBytesMax: number;
  #count = 0;

  constructor(client: Client, valueBytes: number, dataBytesMax: number) {
    this.#client = client;
    this.#dataBytesMax = dataBytesMax;
    this.#value = randomBytes(valueBytes);
  }

  /** Creates values until the cluster refuses one. */
  async fill(): Promise<void> {
    await this.#client.create('/filler', FILLER);
    this.#count = await this.#fillWith('/v', this.#value, this.#dataBytesMax);
  }

  /** Starts with the newest value, which a snapshot in progress reaches last. */
  async overwrite(share = 1): Promise<void> {
    const set = (at: number): Promise<unknown> => this.#client.set(`/v${this.#count - 1 - at}`, this.#value);
    const count = Math.floor(share * this.#count);
    if ((await repeat(count, this.#value, set)) < count) throw new Error('the full cluster refused an overwrite');
  }

  /** Deletes every other value, and fills the space with values that fit into none of the gaps. */
  async replaceByLarger(): Promise<void> {
    const larger = randomBytes(2 * this.#value.length);
    await repeat(this.#count >> 1, this.#value, (at) => this.#client.delete(`/v${this.#count - 1 - 2 * at}`));
    await this.#fillWith('/w', larger, this.#dataBytesMax / 2);
  }

  /** Adds about this much to the log, and nothing to the data. */
  async growLog(bytes: number): Promise<void> {
    await repeat(bytes / FILLER.length, FILLER, () => this.#client.set('/filler', FILLER));
  }

  /** Ends with few writes in flight, because a refusal makes the client resend later ones. */
  async #fillWith(prefix: string, value: Uint8Array, freeBytes: number): Promise<number> {
    const create = (at: number): Promise<unknown> => this.#client.create(`${prefix}${at}`, value);
    const count = await repeat(Math.floor((0.97 * freeBytes) / (value.length + ZNODE_BYTES)), value, create);
    return count + (await repeat(Infinity, value, (at) => create(count + at), 32));
  }
}

/** Returns `count`, or the index of the first write that the data limit has refused. */
async function repeat(
  count: number,
  value: Uint8Array,
  write: (at: number) => Promise<unknown>,
  inFlightMax = IN_FLIGHT_MAX,
): Promise<number> {
  let end = count;
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < end) {
      const at = next++;
      await write(at).catch((error: unknown) => {
        if (!(error instanceof ZklError && error.code === 'MEMORY_FULL')) throw error;
        end = Math.min(end, at);
      });
    }
  };
  await Promise.all(Array.from({ length: Math.min(inFlightMax, Math.ceil(IN_FLIGHT_BYTES / value.length)) }, work));
  return end;
}
