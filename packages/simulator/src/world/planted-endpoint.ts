import type { RpcCalls, RpcStream, RpcStreamEvents } from '@zkl/server/testing';

/** The number of buffered bytes at which a `ForgetfulStream` applies backpressure. */
const BYTES_MAX = 100;

/** Plants the bug `full-queue-wakes-nobody` in a server's RPC endpoint. See `ForgetfulStream`. */
export function plantInEndpoint(bugs: ReadonlySet<string>, rpcCalls: RpcCalls): RpcCalls {
  if (!bugs.has('full-queue-wakes-nobody')) return rpcCalls;
  return {
    call: (path, message, timeoutMs, done) => rpcCalls.call(path, message, timeoutMs, done),
    isStream: (path) => rpcCalls.isStream(path),
    stream: (path, stream) => rpcCalls.stream(path, new ForgetfulStream(stream)),
  };
}

/**
 * A deliberately faulty stream. It buffers the frames of one event loop iteration up to a limit,
 * but does not resume a blocked producer once it has flushed them.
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
