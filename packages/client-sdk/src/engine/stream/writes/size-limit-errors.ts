import type { AttachWelcome } from '@zkl/protocol/lean';
import { makeError, type ZklError } from '../../../base/api/zkl-error.ts';
import type { Operation } from '../../shared/pipeline-operation.ts';

/**
 * The batch size of a message, in bytes. Larger messages gain nothing and delay later operations. A
 * single operation may be larger, and is then sent on its own.
 */
const MESSAGE_BYTES = 131_072;

/** The size limits of a stream's server, in bytes. */
export interface WriteSizes {
  /** The limit for one value. */
  readonly value: number;
  /** The limit for one encoded write. */
  readonly write: number;
  /** The limit for a message with several operations. */
  readonly message: number;
}

/** The limits until a server has reported its own. */
export const ANY_SIZE: WriteSizes = { value: Infinity, write: Infinity, message: MESSAGE_BYTES };

/** Reads the limits from a welcome message. */
export function sizesOf({ valueBytesMax, writeBytesMax }: AttachWelcome): WriteSizes {
  if (valueBytesMax === 0) return ANY_SIZE;
  return { value: valueBytesMax, write: writeBytesMax, message: MESSAGE_BYTES };
}

/** The error for a write that is too large for any server; undefined if it may be sent. */
export function sizeError({ body, path, bytes: carried }: Operation, bytes: number, sizes: WriteSizes) {
  // If the server can read the write, let it check the value size, because that limit may have
  // changed since the welcome.
  if (bytes <= sizes.write) return undefined;
  if (body.kind === 'write' && body.command.kind !== 'transaction' && carried > sizes.value) {
    return valueTooLarge(carried, sizes, path);
  }
  const hint = 'Split it into several transactions';
  return tooLarge('MESSAGE_TOO_LARGE', `The write has ${bytes} bytes, but the limit is ${sizes.write}`, hint, path);
}

/** Adds the size and the limit to a server's `VALUE_TOO_LARGE`, if the client knows them. */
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
