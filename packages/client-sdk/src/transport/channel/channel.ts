/**
 * The transport interface of the client. A channel carries requests and streams to one server, and
 * reports every failure as a value that says whether the request may have reached the server.
 * Retries and server selection are built on top of it, so they work the same over direct
 * connections (`direct/`), HTTP/2 (`http2/`), `fetch` (`fetch/`) and the simulator's network.
 */

import type {
  DescMessage,
  DescMethodBiDiStreaming,
  DescMethodServerStreaming,
  DescMethodUnary,
  MessageShape,
} from '@bufbuild/protobuf';
import type { ErrorDetail } from '@zkl/protocol/lean';

/** A unary method of a generated service. */
export type UnaryMethod<I extends DescMessage, O extends DescMessage> = DescMethodUnary<I, O>;

/** The result of one request on one connection. */
export type UnaryResult<T> =
  | { readonly kind: 'answer'; readonly message: T }
  /** The server returned an error. Without `detail`, the error did not come from zkl's own code. */
  | {
      readonly kind: 'refused';
      /** The Connect status code, such as `not_found` or `unavailable`. */
      readonly code: string;
      readonly message: string;
      readonly detail: ErrorDetail | undefined;
    }
  /**
   * No response will arrive. `sent` is false only if the server certainly did not process the
   * request.
   */
  | {
      readonly kind: 'lost';
      readonly sent: boolean;
      readonly reason: string;
      readonly cause: unknown;
      readonly variant?: 'clearText';
    }
  /** The response is unusable: not from a zkl server, corrupt, or over the size limit. */
  | { readonly kind: 'garbled'; readonly reason: string; readonly cause: unknown };

/** The ways in which a request can fail. */
export type Failed = Exclude<UnaryResult<never>, { kind: 'answer' }>;
export type Refusal = Extract<Failed, { kind: 'refused' }>;
export type Garbled = Extract<Failed, { kind: 'garbled' }>;

/**
 * Why a stream closed: any failure of a request, or `unimplemented` if the server does not support
 * the method. A normal close by the server is reported as `lost`.
 */
export type StreamEnd =
  | Failed
  /**
   * `status` is the HTTP status, if the response was a plain HTTP error and may therefore come from
   * a proxy.
   */
  | { readonly kind: 'unimplemented'; readonly status?: number };

/**
 * Receives the events of a stream. It is not called before `openStream` has returned, nor after
 * `onEnd`.
 */
export interface StreamListener {
  /** Receives one complete message. The listener owns the bytes. */
  onMessage(message: Uint8Array): void;
  /** The send buffer has space again after `send` returned false. */
  onDrain(): void;
  /** Called once, but not after `close`. */
  onEnd(end: StreamEnd): void;
}

/** A bidirectional stream of messages. */
export interface ChannelStream {
  /**
   * Sends a message, whose bytes must not be modified afterwards. The message is always accepted;
   * false means that the buffer is full, and the caller should wait for `onDrain`.
   */
  send(message: Uint8Array): boolean;
  /**
   * Lets the messages sent so far leave before the server's greeting, which saves a round trip.
   * They must have no effect and no secret: any program may receive them, and they count as unsent.
   */
  sendEarly?: (() => void) | undefined;
  /**
   * Half-closes the stream: no more messages are sent, but responses still arrive. Absent for
   * transports that do not need it.
   */
  end?(): void;
  /**
   * Runs the callback at the end of this event loop iteration, after pending input is processed.
   */
  defer(callback: () => void): void;
  /** Closes the stream. The listener is not called again. Idempotent. */
  close(): void;
}

/**
 * Cancels a request: its result is not reported, and the server is notified if the protocol allows
 * it. Returns true if the request may have reached the server. After the result has been reported,
 * it does nothing and returns false.
 */
export type CancelCall = () => boolean;

/**
 * A connection to one server, with no retries and no knowledge of other servers. It connects on
 * first use, and reconnects on the next use after a failure. It never throws, and reports every
 * result exactly once.
 */
export interface Channel {
  /**
   * Sends a request. Results of different requests may arrive in any order.
   *
   * @param timeoutMs - Sent to the server, so that it can respond with a specific error before the
   *   deadline. The channel itself does not enforce it. If undefined, no timeout is sent.
   * @param onResult - Called once, never before `unary` has returned.
   */
  unary<I extends DescMessage, O extends DescMessage>(
    method: UnaryMethod<I, O>,
    request: MessageShape<I>,
    timeoutMs: number | undefined,
    onResult: (result: UnaryResult<MessageShape<O>>) => void,
  ): CancelCall;
  /** Opens a bidirectional stream. Absent in browsers, which cannot stream requests. */
  openStream?(method: DescMethodBiDiStreaming, listener: StreamListener): ChannelStream;
  /**
   * Sends a request whose response is a stream of messages. If this method is absent, the client
   * uses a bidirectional stream instead.
   *
   * @param onMessage - The next message is read only after the returned promise has resolved, which
   *   provides back-pressure.
   * @param onEnd - Called once, unless the call was cancelled first.
   * @returns A function that cancels the call.
   */
  serverStream?<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageShape<I>,
    onMessage: (message: MessageShape<O>) => Promise<void> | void,
    onEnd: (end: StreamEnd) => void,
  ): () => void;
  /**
   * Pings the server at the transport level. If no response arrives in time, the connection is
   * closed and all its requests are reported as lost. Does nothing while a ping is pending, or if
   * the transport has no pings.
   */
  probe(timeoutMs: number): void;
  /**
   * When the server was last known to be alive, by a ping response or other traffic, on the
   * `performance.now()` clock; 0 if never.
   */
  readonly aliveAtMs: number;
  /**
   * When a part of a message last arrived, here or at the server. Responses and pongs may be
   * waiting behind that message. Absent if the transport cannot tell.
   */
  readonly transferAtMs?: number;
  /** Closes the connection. Requests in flight are reported as lost. Idempotent. */
  close(): void;
}

/** The server that a channel connects to, and the channel's settings. */
export interface ChannelTarget {
  /**
   * `http://host:port` or `https://host:port`, without a trailing slash. In browsers it may have a
   * path.
   */
  readonly url: string;
  /** The size limit for responses, in bytes. */
  readonly messageBytesMax: number;
  /**
   * Called before each call. Resolves with the bearer token to send, or with a failure that ends
   * the call before it is sent.
   */
  readonly token?: (() => Promise<string | Failed>) | undefined;
}

/** Creates a channel without connecting it yet. */
export type OpenChannel = (target: ChannelTarget) => Channel;
