import type { Zxid } from '@zkl/consensus';
import { FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameWriter } from '../frames/frame-writer.ts';

/**
 * A heartbeat of a client session (a "touch" in ZooKeeper's terms), which resets the session's
 * timeout on the leader.
 */
export interface SessionTouch {
  readonly session: Zxid;
  /**
   * Identifies the client stream that received the heartbeat: 1 for the session's first stream, 2
   * after a reconnect, and so on. 0 for a unary call.
   */
  readonly attachment: number;
}

/** The maximum number of session heartbeats in one frame. The rest wait for the next batch. */
export const TOUCHES_MAX = 16_384;

const TOUCH_BYTES = 16;
const REFUSAL_BYTES = 5;
const REFUSALS = ['expired', 'moved', 'retry'] as const;
const OUTCOMES = ['noted', 'notLeader'] as const;

/**
 * Why the leader rejected a session heartbeat: the session has expired, or has moved to a newer
 * stream. `retry`, from feature level 5 on, means that its checkpoint must be cleared first.
 */
export type TouchRefusal = (typeof REFUSALS)[number];

/**
 * Session heartbeats that a follower sends to the leader. `batch` is an id that is unique per peer
 * connection.
 */
export interface TouchBatch {
  readonly batch: number;
  readonly touches: readonly SessionTouch[];
}

/**
 * The leader's response to a batch of session heartbeats.
 *
 * - `noted`: all heartbeats were recorded except those in `refused`, which are identified by their
 *   index in the batch, and **afterwards a quorum confirmed that the responder is still the
 *   leader**.
 * - `notLeader`: the heartbeats may or may not have been recorded.
 */
export type TouchResponse =
  | { readonly kind: 'noted'; readonly refused: readonly { readonly index: number; readonly why: TouchRefusal }[] }
  | { readonly kind: 'notLeader' };

/** The leader's response to the batch of session heartbeats with the id `batch`. */
export interface TouchAck {
  readonly batch: number;
  readonly answer: TouchResponse;
}

export function encodeTouch(writer: FrameWriter, { batch, touches }: TouchBatch): void {
  writer.open(FRAME.touch, 8 + touches.length * TOUCH_BYTES);
  writer.u32(batch);
  writeTouches(writer, touches);
  writer.seal(0);
}

export function decodeTouch(cursor: FrameCursor): TouchBatch {
  const batch = cursor.u32();
  const touches = readTouches(cursor);
  cursor.end();
  return { batch, touches };
}

export function encodeTouchAck(writer: FrameWriter, { batch, answer }: TouchAck): void {
  const refused = answer.kind === 'noted' ? answer.refused : [];
  writer.open(FRAME.touchAck, 9 + refused.length * REFUSAL_BYTES);
  writer.u32(batch);
  writer.u8(OUTCOMES.indexOf(answer.kind));
  writer.u32(refused.length);
  for (const { index, why } of refused) {
    writer.u32(index);
    writer.u8(REFUSALS.indexOf(why));
  }
  writer.seal(0);
}

export function decodeTouchAck(cursor: FrameCursor): TouchAck {
  const batch = cursor.u32();
  const kind = cursor.choice(OUTCOMES);
  const refused = readMany(cursor, () => ({ index: cursor.u32(), why: cursor.choice(REFUSALS) }));
  cursor.end();
  return { batch, answer: kind === 'noted' ? { kind, refused } : { kind } };
}

/**
 * Encodes the notification that sessions have reconnected through another server. Each entry names
 * the session and the number of its superseded stream.
 */
export function encodeMoved(writer: FrameWriter, moved: readonly SessionTouch[]): void {
  writer.open(FRAME.sessionMoved, 4 + moved.length * TOUCH_BYTES);
  writeTouches(writer, moved);
  writer.seal(0);
}

export function decodeMoved(cursor: FrameCursor): readonly SessionTouch[] {
  const moved = readTouches(cursor);
  cursor.end();
  return moved;
}

function writeTouches(writer: FrameWriter, touches: readonly SessionTouch[]): void {
  writer.u32(touches.length);
  for (const { session, attachment } of touches) {
    writer.zxid(session);
    writer.u53(attachment);
  }
}

function readTouches(cursor: FrameCursor): SessionTouch[] {
  return readMany(cursor, () => ({ session: cursor.zxid(), attachment: cursor.u53() }));
}

function readMany<T>(cursor: FrameCursor, read: () => T): T[] {
  const count = cursor.u32();
  if (count > TOUCHES_MAX) throw cursor.fault(`it has ${count} entries, but the limit is ${TOUCHES_MAX}`);
  const items: T[] = [];
  while (items.length < count) {
    if (cursor.remaining === 0) throw cursor.fault(`it ends after ${items.length} of ${count} entries`);
    items.push(read());
  }
  return items;
}
