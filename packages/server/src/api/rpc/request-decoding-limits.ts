/**
 * Limits on what decoding one request may cost. A size limit alone is not enough: each element of a
 * message takes two bytes on the wire and hundreds in memory, and decoding blocks the event loop.
 * So elements are counted first, without building them.
 */

import { fromBinary, ScalarType, type DescField, type DescMessage, type MessageShape } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { Code, ConnectError } from '@connectrpc/connect';
import { rejected } from '../../base/errors/request-failure.ts';
import { needsGrant } from '../../security/auth/required-rights.ts';
import { toConnectError } from './connect-error.ts';

/** Size limit of a message from a caller that may have no grant. The longest bearer token fits. */
export const UNGRANTED_BYTES_MAX = 16 * 1024;

/** An Acquire stays in memory while it waits. The longest path and data fit. */
const ACQUIRE_BYTES_MAX = 32 * 1024;

/**
 * Maximum number of fields and list items in a request, at any depth. The largest valid transaction
 * has about half as many. An element takes at least one byte, so shorter messages are not counted.
 */
export const ELEMENTS_MAX = 65_536;

/** Unknown fields are dropped, because no service reads them. */
export const BINARY_OPTIONS = { readUnknownFields: false };

/**
 * Returns the size limit of a request message for the method at `path`. Reflection gets the small
 * one too, because each of its responses repeats the request.
 */
export function requestBytesMax(path: string, readMaxBytes: number): number {
  if (path === '/zkl.v1.LockService/Acquire') return Math.min(readMaxBytes, ACQUIRE_BYTES_MAX);
  return needsGrant(path) && !path.startsWith('/grpc.reflection.') ? readMaxBytes : UNGRANTED_BYTES_MAX;
}

/** The error for a message that exceeds its size limit. */
export function tooLarge(bytesMax: number): ConnectError {
  return new ConnectError(`the message is larger than ${bytesMax} bytes`, Code.ResourceExhausted);
}

/**
 * Decodes a binary request. Throws a `ConnectError` if it is malformed or has too many elements.
 */
export function decodeRequest<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  checkBinary(schema, bytes);
  try {
    return fromBinary(schema, bytes, BINARY_OPTIONS);
  } catch (error) {
    throw malformed(error);
  }
}

/** As `decodeRequest`, but returns undefined for a message that it refuses. */
export function tryDecodeRequest<Schema extends DescMessage>(
  schema: Schema,
  bytes: Uint8Array,
): MessageShape<Schema> | undefined {
  try {
    return decodeRequest(schema, bytes);
  } catch {
    return undefined;
  }
}

/** Throws a `ConnectError` unless a binary request is certain to be cheap to decode. */
export function checkBinary(schema: DescMessage, bytes: Uint8Array): void {
  if (bytes.byteLength <= ELEMENTS_MAX) return;
  let left: number;
  try {
    left = countFields(schema, new BinaryReader(bytes), bytes.byteLength, ELEMENTS_MAX);
  } catch (error) {
    throw malformed(error);
  }
  if (left < 0) throw tooManyElements();
}

/**
 * Subtracts the elements before offset `end` from `budget`, and stops once the result is negative.
 *
 * The decoder reads a known field by its declared type, ignores the wire type, and lets a field run
 * past the end of its parent. Such input is rejected here, because it could hide elements in what
 * looks like a string. So are groups, which proto3 does not have.
 */
function countFields(schema: DescMessage, reader: BinaryReader, end: number, budget: number): number {
  let left = budget;
  while (reader.pos < end && --left >= 0) {
    const [number, wireType] = reader.tag();
    const field = schema.fields.find((candidate) => candidate.number === number);
    const expected = field === undefined ? wireType : wireTypeOf(field);
    if (field?.fieldKind === 'list' && wireType === WireType.LengthDelimited && wireType !== expected) {
      const packedEnd = reader.uint32() + reader.pos;
      while (reader.pos < packedEnd && --left >= 0) reader.skip(expected);
    } else if (wireType !== expected || wireType === WireType.StartGroup) {
      throw new Error(`field ${number} has the wrong wire type`);
    } else if (field?.message === undefined) reader.skip(wireType);
    else left = countFields(field.message, reader, reader.uint32() + reader.pos, left);
  }
  if (left >= 0 && reader.pos > end) throw new Error('a field is longer than its message');
  return left;
}

function wireTypeOf({ scalar, enum: enumeration }: DescField): WireType {
  if (scalar === undefined) return enumeration === undefined ? WireType.LengthDelimited : WireType.Varint;
  return SCALAR_WIRE_TYPES[scalar] ?? WireType.Varint;
}

const SCALAR_WIRE_TYPES: Readonly<Partial<Record<ScalarType, WireType>>> = {
  [ScalarType.STRING]: WireType.LengthDelimited,
  [ScalarType.BYTES]: WireType.LengthDelimited,
  [ScalarType.DOUBLE]: WireType.Bit64,
  [ScalarType.FIXED64]: WireType.Bit64,
  [ScalarType.SFIXED64]: WireType.Bit64,
  [ScalarType.FLOAT]: WireType.Bit32,
  [ScalarType.FIXED32]: WireType.Bit32,
  [ScalarType.SFIXED32]: WireType.Bit32,
};

const QUOTE = 0x22;
const COMMA = 0x2c;
const OPEN_BRACKET = 0x5b;
const BACKSLASH = 0x5c;
const OPEN_BRACE = 0x7b;

/**
 * Size limit of a JSON string that is not the value of a string or bytes field. 64-bit integers are
 * sent as strings, and converting millions of digits takes seconds.
 */
const JSON_TOKEN_BYTES_MAX = 65_536;

/** Throws a `ConnectError` unless a JSON request is certain to be cheap to decode. */
export function checkJson(schema: DescMessage, bytes: Uint8Array): void {
  if (bytes.byteLength <= ELEMENTS_MAX) return;
  let left = ELEMENTS_MAX;
  /** The offsets of the previous string of the current element, which is the key of its value. */
  let keyStart = 0;
  let keyEnd = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at];
    if (byte === COMMA || byte === OPEN_BRACKET || byte === OPEN_BRACE) {
      if (--left < 0) throw tooManyElements();
      keyStart = keyEnd = 0;
    } else if (byte === QUOTE) {
      const start = ++at;
      while (at < bytes.length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
      if (at - start > JSON_TOKEN_BYTES_MAX && !hasTextField(schema, textOf(bytes.subarray(keyStart, keyEnd)))) {
        throw new ConnectError('a field name or number is too long', Code.InvalidArgument);
      }
      keyStart = start;
      keyEnd = at;
    }
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

/** Whether a string or bytes field of this name exists at any depth. No request is recursive. */
function hasTextField({ fields }: DescMessage, key: string): boolean {
  return fields.some(({ name, jsonName, scalar, message }) =>
    message === undefined
      ? (key === name || key === jsonName) && (scalar === ScalarType.STRING || scalar === ScalarType.BYTES)
      : hasTextField(message, key),
  );
}

function tooManyElements(): ConnectError {
  const message = `The message has more than ${ELEMENTS_MAX} fields and list items. Send fewer at a time.`;
  return toConnectError(rejected('MESSAGE_TOO_LARGE', { message }), 0);
}

function malformed(error: unknown): ConnectError {
  return new ConnectError(
    `parse binary: ${Error.isError(error) ? error.message : String(error)}`,
    Code.InvalidArgument,
  );
}
