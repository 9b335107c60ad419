import type { RpcCalls, RpcStream, RpcStreamEvents } from '@zkl/server/testing';

/** What a planted stream takes before it says that it is full, in bytes. */
const BYTES_MAX = 100;

/**
 * What a bug of queues makes of a server's RPC endpoint. `full-queue-wakes-nobody`: see
 * `ForgetfulStream`.
 */
export function plantInEndpoint(bugs: ReadonlySet<string>, rpcCalls: RpcCalls): RpcCalls {
  if (!bugs.has('full-queue-wakes-nobody')) return rpcCalls;
  return {
    call: (path, message, timeoutMs, done) => rpcCalls.call(path, message, timeoutMs, done),
    stream: (path, stream) => rpcCalls.stream(path, new ForgetfulStream(stream)),
  };
}

/**
 * Gathers what is sent in one turn, up to a bound of its own. When that has left there is room
 * again, and whoever found that there was none is not told.
 */
class ForgetfulStream implements RpcStream {
  readonly detectsClientGone = false;
  readonly #stream: RpcStream;
  #frames: Uint8Array[] = [];
  #bytes = 0;

  constructor(stream: RpcStream) {
    this.#stream = stream;
  }

  get writable(): boolean {
    return this.#bytes < BYTES_MAX && this.#stream.writable;
  }

  open(events: RpcStreamEvents): void {
    this.#stream.open(events);
  }

  send(frame: Uint8Array): void {
    this.#frames.push(frame.slice());
    this.#bytes += frame.byteLength;
    if (this.#frames.length === 1) setImmediate(() => this.#flush());
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  end(...error: Parameters<RpcStream['end']>): void {
    this.#flush();
    this.#stream.end(...error);
  }

  #flush(): void {
    const frames = this.#frames;
    this.#frames = [];
    this.#bytes = 0;
    for (const frame of frames) this.#stream.send(frame);
  }
}
