import { createHash, randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Command, SessionId, Zxid } from '@zkl/wire';
import pLimit from 'p-limit';
import { until } from '../../../tests/support/until.ts';
import { CountingStream } from './counting-stream.ts';

/** What a watcher has received. */
export type Watcher = Pick<CountingStream, 'events' | 'isReset' | 'hasEnded'>;

const SECRET = randomBytes(32);
const PING_INTERVAL_MS = 1_000;
const OPENS_AT_ONCE = 2_000;

/** Many clients of the leader, with a connection each. */
export class Fleet implements Disposable {
  readonly #dial: () => Socket;
  readonly #streams: CountingStream[] = [];
  readonly #attached: CountingStream[] = [];
  readonly #limit = pLimit(32);
  readonly #pingTimer = setInterval(() => this.#ping(), PING_INTERVAL_MS);

  constructor(dial: () => Socket) {
    this.#dial = dial;
  }

  /** Opens sessions that get no heartbeats. */
  async openSessions(count: number, timeoutMs: number): Promise<SessionId[]> {
    const open = { kind: 'sessionOpen', timeoutMs, secretHash: createHash('sha256').update(SECRET).digest() } as const;
    const stream = await this.#open();
    const ids: SessionId[] = [];
    for (let left = count; left > 0; left -= OPENS_AT_ONCE) {
      const replies = await stream.write(Array<Command>(Math.min(left, OPENS_AT_ONCE)).fill(open));
      ids.push(...replies.flatMap((reply) => (reply.kind === 'sessionOpened' ? [reply.session] : [])));
    }
    return ids;
  }

  /** Connects clients that each have a session, and keeps those alive. */
  async instances(count: number, timeoutMs: number): Promise<CountingStream[]> {
    const attach = async (id: SessionId): Promise<CountingStream> => {
      const stream = await this.#open(id);
      this.#attached.push(stream);
      return stream;
    };
    return await this.#limit.map(await this.openSessions(count, timeoutMs), attach);
  }

  /** Connects clients that mirror a subtree, and have no session. */
  mirrors(count: number, path: string, from?: Zxid): Promise<CountingStream[]> {
    return this.#limit.map(Array.from({ length: count }), async () => {
      const stream = await this.#open();
      await stream.mirror(path, from);
      return stream;
    });
  }

  /** Sends a last heartbeat for all sessions together, and no more after it. */
  fallSilent(): void {
    clearInterval(this.#pingTimer);
    this.#ping();
  }

  [Symbol.dispose](): void {
    clearInterval(this.#pingTimer);
    for (const stream of this.#streams) stream.close();
  }

  async #open(id?: SessionId): Promise<CountingStream> {
    const stream = await CountingStream.open(this.#dial(), id && { id, secret: SECRET });
    this.#streams.push(stream);
    return stream;
  }

  #ping(): void {
    for (const stream of this.#attached) stream.ping();
  }
}

/** Waits until each watcher has received this many events, was reset, or has ended. */
export async function untilDelivered(watchers: readonly Watcher[], count: number): Promise<void> {
  const isDone = ({ events, isReset, hasEnded }: Watcher): boolean => events >= count || isReset || hasEnded;
  await until(`${count} events for each watcher`, () => watchers.every(isDone));
}
