import {
  create,
  toBinary,
  type DescMessage,
  type DescMethod,
  type DescMethodServerStreaming,
  type MessageShape,
} from '@bufbuild/protobuf';
import { isError } from '@zkl/wire/internal';
import { ClusterService } from '@zkl/protocol/lean';
import { FRAME_HEAD_BYTES, FrameCutter, writeFrameHead } from '@zkl/wire';
import type {
  CancelCall,
  Channel,
  ChannelTarget,
  Failed,
  StreamEnd,
  UnaryMethod,
  UnaryResult,
} from '../channel/channel.ts';
import { decodeResponse, explained, garbled, isUnknownMethod, lost } from '../channel/call-results.ts';
import {
  connectHeaders,
  ERROR_BYTES_MAX,
  failureOfResponse,
  parseEndOfStream,
  tokenHeader,
  UNARY_TYPE,
} from '../channel/connect-protocol.ts';

/** The content type of a stream. */
const STREAM_TYPE = 'application/connect+proto';
/** The flag of a stream's last envelope, which carries its status. */
const END_STREAM = 2;
/**
 * A stream that is silent for this long, in milliseconds, is considered lost. Servers send watches
 * a progress notification every ten seconds.
 */
const STREAM_SILENCE_MS = 15_000;
/** A request of this size may be slow because of the link, and not because of the server. */
const UPLOAD_BYTES_MIN = 16_384;

/** A response stream that is being read. */
interface OpenStream {
  heardAtMs: number;
  readonly lose: (reason: string) => void;
}

/**
 * A {@link Channel} that speaks the Connect protocol directly over `fetch`. The browser manages the
 * connections, and never reveals whether a failed request was sent.
 */
class FetchChannel implements Channel {
  aliveAtMs = 0;
  transferAtMs = 0;
  readonly #target: ChannelTarget;
  /** One controller per request, because listeners would accumulate on a shared signal. */
  readonly #controllers = new Set<AbortController>();
  readonly #streams = new Set<OpenStream>();
  /** The signals of large requests. */
  readonly #uploads = new WeakSet<AbortSignal>();
  #isProbed = false;
  #isClosed = false;

  constructor(target: ChannelTarget) {
    this.#target = target;
  }

  unary<I extends DescMessage, O extends DescMessage>(
    method: UnaryMethod<I, O>,
    request: MessageShape<I>,
    timeoutMs: number | undefined,
    onResult: (result: UnaryResult<MessageShape<O>>) => void,
  ): CancelCall {
    return this.#begin<UnaryResult<MessageShape<O>>>(async ({ signal }) => {
      const headers = connectHeaders(UNARY_TYPE, timeoutMs);
      const response = await this.#post(method, headers, toBinary(method.input, request), signal);
      if ('kind' in response) return response;
      if (response.status !== 200) return failureOf(response);
      const type = response.headers.get('content-type');
      const body = await readBounded(response, this.#target.messageBytesMax, this.#onTransfer);
      if (type !== UNARY_TYPE) return garbled(`The reply has the unexpected content-type ${JSON.stringify(type)}`);
      return decodeResponse(method.output, body);
    }, onResult);
  }

  serverStream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageShape<I>,
    onMessage: (message: MessageShape<O>) => Promise<void> | void,
    onEnd: (end: StreamEnd) => void,
  ): () => void {
    const message = toBinary(method.input, request);
    const body = new Uint8Array(FRAME_HEAD_BYTES + message.byteLength);
    writeFrameHead(body, 0, message.byteLength);
    body.set(message, FRAME_HEAD_BYTES);
    return this.#begin<StreamEnd>(async (controller, settle) => {
      const response = await this.#post(method, connectHeaders(STREAM_TYPE), body, controller.signal);
      if ('kind' in response) return response;
      if (response.status !== 200) return toStreamEnd(await failureOf(response));
      const type = response.headers.get('content-type');
      if (type !== STREAM_TYPE || response.body === null) {
        controller.abort();
        return garbled(`The response stream has the unexpected content-type ${JSON.stringify(type)}`);
      }
      const stream: OpenStream = {
        heardAtMs: performance.now(),
        lose: (reason) => {
          settle(lost(reason));
          controller.abort();
        },
      };
      this.#streams.add(stream);
      try {
        return await this.#readStream(response.body, stream, async (payload) => {
          const decoded = decodeResponse(method.output, payload);
          // Deliver nothing once the call has been cancelled.
          if (decoded.kind === 'answer' && this.#controllers.has(controller)) await onMessage(decoded.message);
          return decoded.kind === 'answer' ? undefined : decoded;
        });
      } finally {
        this.#streams.delete(stream);
      }
    }, onEnd);
  }

  /**
   * Browsers cannot ping a connection. Instead, streams that have been silent for too long are
   * reported as lost. Nor do they show the progress of an upload, so a small request tests the
   * server meanwhile.
   */
  probe(timeoutMs: number): void {
    if ([...this.#controllers].some(({ signal }) => this.#uploads.has(signal))) {
      const { status } = ClusterService.method;
      const cancel = this.unary(status, create(status.input), undefined, () => clearTimeout(timer));
      const timer = setTimeout(cancel, timeoutMs);
    }
    if (this.#isProbed || this.#streams.size === 0) return;
    this.#isProbed = true;
    setTimeout(() => {
      this.#isProbed = false;
      for (const { heardAtMs, lose } of [...this.#streams]) {
        if (performance.now() - heardAtMs > STREAM_SILENCE_MS) lose('The server stopped sending on the stream');
      }
    }, timeoutMs);
  }

  close(): void {
    this.#isClosed = true;
    for (const controller of this.#controllers) controller.abort();
  }

  readonly #onTransfer = (): void => {
    this.transferAtMs = performance.now();
  };

  /** Runs a request and reports its result once, unless it is cancelled first. */
  #begin<R>(
    run: (controller: AbortController, settle: (result: R | Failed) => void) => Promise<R | Failed>,
    onResult: (result: R | Failed) => void,
  ): CancelCall {
    const controller = new AbortController();
    this.#controllers.add(controller);
    if (this.#isClosed) controller.abort();
    const settle = (result: R | Failed): void => {
      if (this.#controllers.delete(controller)) onResult(result);
    };
    run(controller, settle).then(settle, (cause: unknown) => {
      const reason = isError(cause) ? cause.message : String(cause);
      settle(cause instanceof ReplyTooLarge ? garbled(reason, cause) : lost(reason, cause));
    });
    return () => {
      if (!this.#controllers.delete(controller)) return false;
      controller.abort();
      return true;
    };
  }

  async #post(
    { name, parent }: DescMethod,
    headers: Record<string, string>,
    body: Uint8Array,
    signal: AbortSignal,
  ): Promise<Response | Failed> {
    const token = this.#target.token && (await this.#target.token());
    if (typeof token === 'object') return token;
    if (body.byteLength >= UPLOAD_BYTES_MIN) this.#uploads.add(signal);
    const response = await fetch(`${this.#target.url}/${parent.typeName}/${name}`, {
      method: 'POST',
      headers: { ...headers, ...tokenHeader(token) },
      body: body as Uint8Array<ArrayBuffer>,
      signal,
    });
    this.aliveAtMs = performance.now();
    return response;
  }

  /**
   * Reads the envelopes of a stream until it ends. `onPayload` returns a failure if a payload is
   * invalid.
   */
  async #readStream(
    body: ReadableStream<Uint8Array>,
    stream: OpenStream,
    onPayload: (payload: Uint8Array) => Promise<StreamEnd | undefined>,
  ): Promise<StreamEnd> {
    const { messageBytesMax } = this.#target;
    const reader = body.getReader();
    const cutter = new FrameCutter(messageBytesMax);
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return lost('The response was cut off');
      this.aliveAtMs = stream.heardAtMs = performance.now();
      cutter.push(value);
      while (cutter.next()) {
        const { kind, payload } = cutter;
        if (kind === END_STREAM) {
          // Read the body to its end, or the browser will not reuse the connection.
          void reader.read().catch(() => undefined);
          return toStreamEnd(parseEndOfStream(payload));
        }
        const wrong =
          kind === 0
            ? await onPayload(payload)
            : garbled('The message is compressed, but the client did not ask for compression');
        if (wrong !== undefined) return giveUp(reader, wrong);
      }
      if (cutter.isTooLarge) return giveUp(reader, garbled(`The message is larger than ${messageBytesMax} bytes`));
      if (cutter.held > 0) this.#onTransfer();
    }
  }
}

/**
 * Discards the rest of a stream. The cancellation is not awaited, because a hostile server could
 * delay it indefinitely.
 */
function giveUp(reader: ReadableStreamDefaultReader, why: StreamEnd): StreamEnd {
  void reader.cancel().catch(() => undefined);
  return why;
}

async function failureOf(response: Response): Promise<Failed> {
  return failureOfResponse(response.status, await readBounded(response, ERROR_BYTES_MAX));
}

function toStreamEnd(failure: Failed): StreamEnd {
  return isUnknownMethod(failure) ? { kind: 'unimplemented' } : explained(failure);
}

/** Creates a channel for browsers. */
export function openFetchChannel(target: ChannelTarget): Channel {
  return new FetchChannel(target);
}

/** The body of a response exceeded the size limit. */
class ReplyTooLarge extends Error {}

/** Reads the whole body of a response. @throws {@link ReplyTooLarge} if it exceeds `bytesMax`. */
async function readBounded(response: Response, bytesMax: number, onPart?: () => void): Promise<Uint8Array> {
  if (response.body === null) return new Uint8Array(0);
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  const chunks: Uint8Array[] = [];
  let byteLength = 0;
  for (;;) {
    const { done, value } = await reader.read();
    if (done) break;
    byteLength += value.byteLength;
    if (byteLength > bytesMax) {
      // Not awaited, because a hostile server could delay the cancellation indefinitely.
      void reader.cancel().catch(() => undefined);
      throw new ReplyTooLarge(`The reply is larger than ${bytesMax} bytes`);
    }
    if (chunks.push(value) > 1) onPart?.();
  }
  const whole = new Uint8Array(byteLength);
  let offset = 0;
  for (const chunk of chunks) {
    whole.set(chunk, offset);
    offset += chunk.byteLength;
  }
  return whole;
}
