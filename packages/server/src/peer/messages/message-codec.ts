import type { Block, Message, Standing, Zxid } from '@zkl/consensus';
import { decodeRecord, recordOf } from '@zkl/log-store';
import { APPEND_HEAD_BYTES, FRAME } from '../frames/frame.ts';
import type { FrameCursor } from '../frames/frame-cursor.ts';
import type { FrameWriter } from '../frames/frame-writer.ts';
import { peerErrorOf } from '../peer-error.ts';

const STATES = ['looking', 'following', 'leading'] as const;
const STANDINGS = ['voter', 'fresh', 'damaged'] as const satisfies readonly Standing[];
const SYNC_MODES = ['diff', 'trunc', 'snap'] as const;
/** The space reserved for the fields of any message but `append`. A frame takes what it needs. */
const FIELD_BYTES_MAX = 64;

/**
 * Encodes a consensus message as one frame. The log records of an `append` are encoded on first
 * use, and large ones are sent without copying. If a field is out of range, throws a `RangeError`
 * and writes nothing.
 */
export function encodeMessage(writer: FrameWriter, message: Message): void {
  if (message.kind === 'append') {
    encodeAppend(writer, message.attempt, message.committed, message.blocks);
    return;
  }
  try {
    encodeFields(writer, message);
  } catch (error) {
    writer.abandon();
    throw error;
  }
  writer.seal(0);
}

function encodeAppend(writer: FrameWriter, attempt: number, committed: Zxid, blocks: readonly Block[]): void {
  let recordBytes = 0;
  for (const block of blocks) recordBytes += recordOf(block).byteLength;
  try {
    writer.open(FRAME.append, APPEND_HEAD_BYTES);
    writer.u53(attempt);
    writer.zxid(committed);
    writer.u32(blocks.length);
  } catch (error) {
    writer.abandon();
    throw error;
  }
  writer.seal(recordBytes);
  for (const block of blocks) writer.tail(recordOf(block));
}

function encodeFields(writer: FrameWriter, message: Exclude<Message, { kind: 'append' }>): void {
  writer.open(FRAME[message.kind], FIELD_BYTES_MAX);
  if (message.kind === 'notification') {
    writer.u8(STATES.indexOf(message.state));
    writer.u53(message.round);
    writer.u16(message.vote.leader);
    writer.u32(message.vote.epoch);
    writer.zxid(message.vote.zxid);
    writer.u8(STANDINGS.indexOf(message.standing));
    return;
  }
  writer.u53(message.attempt);
  switch (message.kind) {
    case 'followerInfo':
      writer.u32(message.acceptedEpoch);
      writer.u8(STANDINGS.indexOf(message.standing));
      break;
    case 'leaderInfo':
      writer.u32(message.epoch);
      break;
    case 'ackEpoch':
      writer.u32(message.epoch);
      writer.u8(message.counts ? 1 : 0);
      writer.u32(message.currentEpoch);
      writer.zxid(message.lastZxid);
      writer.u8(STANDINGS.indexOf(message.standing));
      break;
    case 'sync':
      writer.u8(SYNC_MODES.indexOf(message.mode));
      writer.zxid(message.zxid);
      break;
    case 'newLeader':
    case 'ackNewLeader':
      writer.u32(message.epoch);
      writer.zxid(message.zxid);
      break;
    case 'upToDate':
    case 'commit':
      writer.zxid(message.committed);
      break;
    case 'ack':
      writer.zxid(message.zxid);
      break;
    case 'ping':
      writer.u53(message.barrier);
      writer.zxid(message.committed);
      break;
    case 'pong':
      writer.u53(message.barrier);
      break;
    case 'readRequest':
      writer.u53(message.request);
      break;
    case 'readReply':
      writer.u53(message.request);
      writer.zxid(message.zxid);
      break;
    case 'leaving':
      // A `leaving` frame without a successor omits the field.
      if (message.successor !== undefined) writer.u16(message.successor);
      break;
    case 'refuse':
      break;
  }
}

/**
 * Decodes a consensus message, or returns undefined if the frame is of another kind. Decoded log
 * blocks share memory with the frame.
 *
 * Throws a `PeerError`: `CORRUPT_FRAME` if a log record has a wrong checksum, and otherwise
 * `MALFORMED_FRAME`.
 */
export function decodeMessage(cursor: FrameCursor): Message | undefined {
  const message = decodeFields(cursor);
  if (message !== undefined) cursor.end();
  return message;
}

function decodeFields(cursor: FrameCursor): Message | undefined {
  switch (cursor.kind) {
    case FRAME.notification:
      return decodeNotification(cursor);
    case FRAME.followerInfo:
      return {
        kind: 'followerInfo',
        attempt: cursor.u53(),
        acceptedEpoch: cursor.u32(),
        standing: cursor.choice(STANDINGS),
      };
    case FRAME.leaderInfo:
      return { kind: 'leaderInfo', attempt: cursor.u53(), epoch: cursor.u32() };
    case FRAME.ackEpoch:
      return {
        kind: 'ackEpoch',
        attempt: cursor.u53(),
        epoch: cursor.u32(),
        counts: cursor.bool(),
        currentEpoch: cursor.u32(),
        lastZxid: cursor.zxid(),
        standing: cursor.choice(STANDINGS),
      };
    case FRAME.sync:
      return { kind: 'sync', attempt: cursor.u53(), mode: cursor.choice(SYNC_MODES), zxid: cursor.zxid() };
    case FRAME.append:
      return decodeAppend(cursor);
    case FRAME.newLeader:
      return { kind: 'newLeader', attempt: cursor.u53(), epoch: cursor.u32(), zxid: cursor.zxid() };
    case FRAME.ackNewLeader:
      return { kind: 'ackNewLeader', attempt: cursor.u53(), epoch: cursor.u32(), zxid: cursor.zxid() };
    case FRAME.upToDate:
      return { kind: 'upToDate', attempt: cursor.u53(), committed: cursor.zxid() };
    case FRAME.ack:
      return { kind: 'ack', attempt: cursor.u53(), zxid: cursor.zxid() };
    case FRAME.commit:
      return { kind: 'commit', attempt: cursor.u53(), committed: cursor.zxid() };
    case FRAME.ping:
      return { kind: 'ping', attempt: cursor.u53(), barrier: cursor.u53(), committed: cursor.zxid() };
    case FRAME.pong:
      return { kind: 'pong', attempt: cursor.u53(), barrier: cursor.u53() };
    case FRAME.readRequest:
      return { kind: 'readRequest', attempt: cursor.u53(), request: cursor.u53() };
    case FRAME.readReply:
      return { kind: 'readReply', attempt: cursor.u53(), request: cursor.u53(), zxid: cursor.zxid() };
    case FRAME.leaving:
      return decodeLeaving(cursor);
    case FRAME.refuse:
      return { kind: 'refuse', attempt: cursor.u53() };
    default:
      return undefined;
  }
}

function decodeNotification(cursor: FrameCursor): Message {
  const state = cursor.choice(STATES);
  const round = cursor.u53();
  const vote = { leader: cursor.u16(), epoch: cursor.u32(), zxid: cursor.zxid() };
  return { kind: 'notification', state, round, vote, standing: cursor.choice(STANDINGS) };
}

function decodeLeaving(cursor: FrameCursor): Message {
  const attempt = cursor.u53();
  if (cursor.remaining === 0) return { kind: 'leaving', attempt };
  const successor = cursor.u16();
  if (successor === 0) throw cursor.fault('the successor is not a server id');
  return { kind: 'leaving', attempt, successor };
}

function decodeAppend(cursor: FrameCursor): Message {
  const attempt = cursor.u53();
  const committed = cursor.zxid();
  const count = cursor.u32();
  const blocks: Block[] = [];
  while (blocks.length < count) {
    if (cursor.remaining === 0) throw cursor.fault(`it ends after ${blocks.length} of ${count} log blocks`);
    blocks.push(decodeBlock(cursor));
  }
  return { kind: 'append', attempt, blocks, committed };
}

function decodeBlock(cursor: FrameCursor): Block {
  try {
    const { block, end } = decodeRecord(cursor.frame, cursor.offset);
    cursor.moveTo(end);
    return block;
  } catch (error) {
    throw peerErrorOf(error, 'CORRUPT_FRAME');
  }
}
