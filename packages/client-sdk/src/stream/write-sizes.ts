import type { AttachWelcome } from '@zkl/protocol/lean';
import { makeError, type ZklError } from '../api/zkl-error.js';
import type { Operation } from './operation.js';

/** What goes into one message, in bytes: larger ones gain nothing, and hold back what comes after. One operation may be larger, and goes alone. */
const MESSAGE_BYTES = 131_072;
/** What a message holds beside one write, at most. */
const FRAME_BYTES = 64;

/** What the server of a stream takes, in bytes. */
export interface WriteSizes {
  /** Of one value. */
  readonly value: number;
  /** Of one write, as it is said on the stream. */
  readonly write: number;
  /** Of a message of many operations. */
  readonly message: number;
}

/** Before a server has told: whatever is asked for is said then. */
export const ANY_SIZE: WriteSizes = { value: Infinity, write: Infinity, message: MESSAGE_BYTES };

/** As a welcome tells them. Servers of earlier releases leave out what they take in one write: it followed from the greatest value. */
export function sizesOf({ valueBytesMax, writeBytesMax }: AttachWelcome): WriteSizes {
  if (valueBytesMax === 0) return ANY_SIZE;
  if (writeBytesMax > 0) return { value: valueBytesMax, write: writeBytesMax, message: MESSAGE_BYTES };
  const taken = Math.ceil((valueBytesMax * 4) / 3) + 65_536;
  // What is packed before the last operation of a message, and that one, are at most as large each.
  const message = Math.min(MESSAGE_BYTES, Math.floor(taken / 2) - FRAME_BYTES);
  return { value: valueBytesMax, write: taken - FRAME_BYTES, message };
}

/** Why a write of so many bytes cannot be sent, if it cannot: no server would take it, however often it was sent. */
export function sizeError({ body, path, bytes: carried }: Operation, bytes: number, sizes: WriteSizes) {
  // Whether a value is too large the server says, as long as it reads the write: its limit may have changed since the welcome.
  if (bytes <= sizes.write) return undefined;
  if (body.kind === 'write' && body.command.kind !== 'transaction' && carried > sizes.value) {
    return valueTooLarge(carried, sizes, path);
  }
  const hint = 'Split it into several transactions';
  return tooLarge('MESSAGE_TOO_LARGE', `The write has ${bytes} bytes, but the limit is ${sizes.write}`, hint, path);
}

/** A server's word that a value is too large, with both numbers, if they are known here. */
export function valueError({ path, bytes }: Operation, code: string | undefined, sizes: WriteSizes) {
  return code === 'VALUE_TOO_LARGE' && bytes > sizes.value ? valueTooLarge(bytes, sizes, path) : undefined;
}

function valueTooLarge(bytes: number, { value }: WriteSizes, path: string | undefined): ZklError {
  const hint = 'Store large values elsewhere, and keep only a reference in the znode';
  return tooLarge('VALUE_TOO_LARGE', `The value has ${bytes} bytes, but the limit is ${value}`, hint, path);
}

function tooLarge(code: string, message: string, hint: string, path: string | undefined): ZklError {
  return makeError({ code, message, outcome: 'rejected', hint, path });
}
