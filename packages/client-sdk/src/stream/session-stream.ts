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
import type { StreamEnd } from '../channel/channel.js';

/** The layout of operations and replies that this client speaks. */
export const LAYOUT = 1;

/** What a client says first. */
export type Hello = Omit<MessageInitShape<typeof AttachHelloSchema>, 'layout' | 'codes' | '$typeName'>;

/** Why a session stream ended. */
export type SessionStreamEnd = StreamEnd | { readonly kind: 'goodbye'; readonly detail: ErrorDetail };

/** Whom a session stream tells what came. */
export interface SessionStreamListener {
  onWelcome(welcome: AttachWelcome): void;
  /** What is sent next has met a server, which may be another one than before. */
  onMet(header: ResponseHeader): void;
  /** Another server leads than was told before, or nobody: comes before the replies of which it is true. */
  onLeader(leader: AttachLeader): void;
  onEvents(batches: readonly WatchBatch[]): void;
  onReplies(replies: readonly Reply[]): void;
  onPong(number: number): void;
  onDrain(): void;
  /** Called once, but not after `close`. */
  onEnd(end: SessionStreamEnd): void;
}

/**
 * A session stream to one server, however its messages travel. It knows no operation, and sends
 * nothing again.
 */
export interface SessionStream {
  /** Sends operations in the compact layout, at least one. False: enough is under way, wait for `onDrain`. */
  sendOperations(operations: Uint8Array): boolean;
  /** Asks for a sign that the session is counted as alive. */
  ping(number: number): void;
  /** Runs it after everything that this turn of the event loop brings. */
  defer(callback: () => void): void;
  /** Runs it once what has arrived was looked at, if the process stood still. */
  afterInput(callback: () => void): void;
  /** Whether the stream keeps the process alive. */
  keepAlive(on: boolean): void;
  /** Ends the stream; nothing is told any more. Idempotent. */
  close(): void;
}
