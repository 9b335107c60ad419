import { WebSocket } from 'ws';
import type { Frame, Reply, Request } from './protocol.ts';

const TIMEOUT_MS = 8_000;
/** These limit what is buffered for an instance that is frozen or slow. */
const PENDING_MAX = 10_000;
const UNSENT_BYTES_MAX = 16_000_000;

/** One WebSocket, which carries many requests at a time. */
class Connection {
  readonly socket: WebSocket;
  readonly #pending = new Map<number, (reply: Reply) => void>();
  readonly #unsent: string[] = [];
  #calls = 0;
  #replies = 0;

  constructor(address: string) {
    this.socket = new WebSocket(address)
      .on('open', () => this.#flush())
      .on('message', (data: Buffer) => {
        const { call, body } = JSON.parse(String(data)) as Frame<Reply>;
        this.#replies += 1;
        this.#pending.get(call)?.(body);
      })
      .on('error', () => undefined) // 'close' follows
      .on('close', () => {
        const error = `no connection to ${address}`;
        for (const end of this.#pending.values())
          end({ error, canRetry: true });
      });
  }

  async send(body: Request): Promise<Reply> {
    if (
      this.#pending.size >= PENDING_MAX ||
      this.socket.bufferedAmount > UNSENT_BYTES_MAX
    )
      return { error: 'too many requests wait for a reply', canRetry: true };
    const [call, repliesBefore] = [++this.#calls, this.#replies];
    const timer = setTimeout(() => {
      this.#pending.get(call)?.({ error: 'no reply in time', canRetry: true });
      // The socket to a machine that has died stays open.
      if (this.#replies === repliesBefore) this.socket.terminate();
    }, TIMEOUT_MS);
    const reply = await new Promise<Reply>((resolve) => {
      this.#pending.set(call, resolve);
      this.#unsent.push(JSON.stringify({ call, body }));
      if (this.socket.readyState === WebSocket.OPEN) this.#flush();
    });
    clearTimeout(timer);
    this.#pending.delete(call);
    return reply;
  }

  #flush(): void {
    for (const frame of this.#unsent.splice(0)) this.socket.send(frame);
  }
}

/** Sends requests to instances, for a client or for another instance. */
export class Connections {
  readonly #open = new Map<string, Connection>();
  #isClosed = false;

  async send(address: string, request: Request): Promise<Reply> {
    if (this.#isClosed) return { error: 'shutting down', canRetry: true };
    let connection = this.#open.get(address);
    if (connection === undefined) {
      connection = new Connection(address);
      connection.socket.on('close', () => this.#open.delete(address));
      this.#open.set(address, connection);
    }
    return await connection.send(request);
  }

  close(): void {
    this.#isClosed = true;
    for (const { socket } of this.#open.values()) socket.terminate();
  }
}
