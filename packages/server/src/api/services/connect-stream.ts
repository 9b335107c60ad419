import { fromBinary, toBinary, type Message } from '@bufbuild/protobuf';
import type { HandlerContext } from '@connectrpc/connect';
import { FRAME_HEAD_BYTES } from '@zkl/wire';
import { deferred, type Deferred } from '../../base/deferred.js';
import type { Holding } from '../../coordination/owners/holding.js';
import { CALL_HOLDING, permitOf, REMOTE_ADDRESS } from '../rpc/rpc-call.js';
import type { OpenStream, RpcStream, RpcStreamEvents } from '../rpc/rpc-stream.js';
import { eventLoopBudget } from './event-loop-budget.js';

/** When this much waits for Connect, the handler stops producing responses. */
const QUEUED_BYTES_MAX = 256 * 1024;
/** Added to the size of each response for its objects. It also limits the length of the queue. */
const MESSAGE_OVERHEAD_BYTES = 256;

/** A frame for many watchers is decoded once, and charged to the first of them. */
const DECODED = new WeakMap<Uint8Array, Message>();

type Requests = Iterable<Message> | AsyncIterable<Message>;

interface QueuedResponse {
  readonly message: Message;
  readonly bytes: number;
  /** What the call's owner pays until Connect has taken the response. */
  readonly chargedBytes: number;
}

/**
 * Serves a streaming call through Connect, which takes and yields decoded messages, with a handler
 * that exchanges encoded ones.
 *
 * @param coalesceMs - How long the first responses wait for the call to end, to be sent together.
 */
export function throughConnect<Response extends Message>(
  handler: OpenStream,
  requests: Requests,
  context: HandlerContext,
  coalesceMs = 0,
): AsyncGenerator<Response> {
  return new ConnectStream(context).serve(handler, requests, coalesceMs) as AsyncGenerator<Response>;
}

class ConnectStream implements RpcStream {
  readonly detectsClientGone = false;
  readonly remoteAddress: string | undefined;
  readonly #context: HandlerContext;
  readonly #holding: Holding | undefined;
  readonly #queue: QueuedResponse[] = [];
  #queuedBytes = 0;
  #events: RpcStreamEvents | undefined;
  #end: { readonly error: Error | undefined } | undefined;
  #paused: Deferred<void> | undefined;
  /** Called when a response is queued or the call ends. */
  #onOutput = (): void => undefined;

  constructor(context: HandlerContext) {
    this.#context = context;
    this.#holding = context.values.get(CALL_HOLDING);
    this.remoteAddress = context.values.get(REMOTE_ADDRESS);
  }

  get writable(): boolean {
    return this.#end === undefined && this.#queuedBytes < QUEUED_BYTES_MAX;
  }

  open(events: RpcStreamEvents): void {
    this.#events = events;
  }

  send(frame: Uint8Array): void {
    if (this.#end !== undefined) return;
    const shared = DECODED.get(frame);
    const message = shared ?? fromBinary(this.#context.method.output, frame.subarray(FRAME_HEAD_BYTES));
    if (shared === undefined) DECODED.set(frame, message);
    const bytes = frame.byteLength + MESSAGE_OVERHEAD_BYTES;
    const chargedBytes = shared === undefined ? bytes : 0;
    this.#queue.push({ message, bytes, chargedBytes });
    this.#queuedBytes += bytes;
    this.#holding?.add('bufferedBytes', chargedBytes);
    this.#onOutput();
  }

  pause(): void {
    this.#paused ??= deferred();
  }

  resume(): void {
    this.#paused?.resolve();
    this.#paused = undefined;
  }

  end(error?: Error): void {
    this.#end ??= { error };
    this.resume();
    this.#onOutput();
  }

  /** Runs the handler, and yields its responses. */
  async *serve(handler: OpenStream, requests: Requests, coalesceMs: number): AsyncGenerator<Message> {
    const { signal } = this.#context;
    const close = (): void => this.#close();
    handler(this, permitOf(this.#context));
    signal.addEventListener('abort', close, { once: true });
    if (signal.aborted) close();
    this.#read(requests).catch((error: unknown) => {
      this.end(error as Error);
      close();
    });
    try {
      if (coalesceMs > 0 && this.writable) await this.#whenEndedOrFull(coalesceMs);
      while (this.#queue.length > 0 || this.#end === undefined) {
        const next = this.#queue.shift();
        if (next === undefined) {
          await new Promise<void>((resolve) => (this.#onOutput = resolve));
          continue;
        }
        // Connect encodes an event separately for each of perhaps hundreds of watchers.
        await eventLoopBudget.take(next.bytes);
        yield next.message;
        this.#onTaken(next);
      }
      if (this.#end.error !== undefined) throw this.#end.error;
    } finally {
      signal.removeEventListener('abort', close);
      close();
    }
  }

  async #read(requests: Requests): Promise<void> {
    for await (const request of requests) {
      if (this.#end !== undefined) return;
      this.#events?.onMessage(toBinary(this.#context.method.input, request));
      await this.#paused?.promise;
    }
    if (this.#end === undefined) this.#events?.onEnd();
  }

  #whenEndedOrFull(withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, withinMs);
      this.#onOutput = () => {
        if (this.writable) return;
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #onTaken({ bytes, chargedBytes }: QueuedResponse): void {
    this.#queuedBytes -= bytes;
    this.#holding?.add('bufferedBytes', -chargedBytes);
    if (this.#queue.length === 0 && this.writable) this.#events?.onWritable();
  }

  /** Unless the handler ends the call itself, it fails with its deadline or with the shutdown. */
  #close(): void {
    const events = this.#events;
    this.#events = undefined;
    events?.onClose(false);
    this.end(this.#context.signal.reason as Error | undefined);
  }
}
