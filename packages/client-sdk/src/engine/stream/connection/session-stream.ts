import type { MessageInitShape } from '@bufbuild/protobuf';
import type {
  AttachHelloSchema,
  AttachLeader,
  AttachWelcome,
  ErrorDetail,
  ResponseHeader,
  WatchBatch,
} from '@zkl/protocol/lean';
import type { Reply } from '@zkl/wire';
import type { StreamEnd } from '../../../transport/channel/channel.ts';
import type { StreamLockWaiters } from './stream-lock-waiters.ts';

/** The version of the binary layout of operations and replies that this client uses. */
export const LAYOUT = 1;

/** The first message that a client sends on a stream. */
export type Hello = Omit<MessageInitShape<typeof AttachHelloSchema>, 'layout' | 'codes' | '$typeName'>;

/** Why a session stream ended. */
export type SessionStreamEnd = StreamEnd | { readonly kind: 'goodbye'; readonly detail: ErrorDetail };

/** Receives the messages of a session stream. */
export interface SessionStreamListener {
  onWelcome(welcome: AttachWelcome): void;
  /** A request has reached a server, which may differ from that of the previous request. */
  onMet(header: ResponseHeader, welcome: AttachWelcome): void;
  /** The leader has changed or is unknown. Called before the replies to which that applies. */
  onLeader(leader: Omit<AttachLeader, '$typeName' | 'members'> & Pick<Partial<AttachLeader>, 'members'>): void;
  onEvents(batches: readonly WatchBatch[]): void;
  onReplies(replies: readonly Reply[]): void;
  onPong(number: number): void;
  onDrain(): void;
  /** Called once, but not after `close`. */
  onEnd(end: SessionStreamEnd): void;
}

/**
 * A session stream to one server, independent of the transport. It does not interpret operations,
 * and never retries.
 */
export interface SessionStream {
  /**
   * Sends one or more encoded operations. False means that the buffer is full: wait for `onDrain`.
   */
  sendOperations(operations: Uint8Array): boolean;
  /** Sends a session heartbeat. The pong confirms that the leader has counted it. */
  ping(number: number): void;
  /** Runs the callback at the end of this event loop iteration. */
  defer(callback: () => void): void;
  /** Absent if the stream ends with its last reply, as an `Exchange` request does. */
  createTurns?(...callbacks: ConstructorParameters<typeof StreamLockWaiters>): StreamLockWaiters;
  /**
   * Runs the callback after pending input is processed, which matters if the process was paused.
   */
  afterInput(callback: () => void): void;
  /** Closes the stream. The listener is not called again. Idempotent. */
  close(): void;
}
