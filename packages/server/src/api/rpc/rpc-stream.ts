import type { ConnectError } from '@connectrpc/connect';
import type { Permit } from '../../security/auth/permit.ts';
import type { EncodedBatch, EventBatch } from '../../coordination/watch/shared-events.ts';

/** The handler of a streaming method. It must call `stream.open`. */
export type OpenStream = (stream: RpcStream, permit: Permit | undefined) => void;

/**
 * The events that a transport delivers to the handler of a streaming call. None follows `onClose`.
 */
export interface RpcStreamEvents {
  onMessage(message: Uint8Array): void;
  /** The client has half-closed the call: it sends no more messages. */
  onEnd(): void;
  /** The send buffer has drained, and `writable` is true again. */
  onWritable(): void;
  /**
   * Called once when the call is over, whichever side ended it.
   *
   * @param isClientGone - True if the client's side has closed the whole connection.
   */
  onClose(isClientGone: boolean): void;
}

/**
 * A streaming call in any protocol. It exchanges encoded messages through callbacks instead of
 * promises, and uses only Connect's error type.
 */
export interface RpcStream {
  /** Starts reading, and delivers the call's events to `events`. */
  open(events: RpcStreamEvents): void;
  /**
   * True if the transport can detect that the client itself has closed the connection, which a
   * proxy would hide.
   */
  readonly detectsClientGone: boolean;
  readonly remoteAddress?: string | undefined;
  /** False while the send buffer is full. The handler should then wait for `onWritable`. */
  readonly writable: boolean;
  /**
   * Sends an already framed message, so that many streams can share the same bytes. A Watch call
   * also passes several consecutive frames.
   */
  send(frame: Uint8Array): void;
  /** True if the transport joins consecutive frames itself, after it has converted each. */
  readonly joinsFrames?: boolean;
  /** How many times longer sending events takes than over gRPC. Default: 1. */
  readonly sendCost?: number;
  /**
   * Has the effect of sending `batchFrame(batch, ids)`, but is cheaper for a large batch.
   *
   * @param isCharged - Whether the delivery queue has counted its `sendCost`.
   */
  sendBatch?(batch: EncodedBatch, ids: readonly number[], isCharged?: boolean): void;
  /** False if the batch exceeds the protocol's size limit of a message. Default: true. */
  fits?(batch: EventBatch): boolean;
  /** Stops reading until `resume` is called, which applies backpressure to the client. */
  pause(): void;
  resume(): void;
  /** Finishes the call, with an error or successfully. Messages sent before are still delivered. */
  end(error?: ConnectError): void;
}
