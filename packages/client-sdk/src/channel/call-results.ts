import { fromBinary, type DescMessage, type MessageShape } from '@bufbuild/protobuf';
import type { Failed, Garbled, StreamEnd, UnaryResult } from './channel.js';

/** The codes of a proxy when the server behind it is away, or has too much to do. */
const PASSING_CODES: ReadonlySet<string> = new Set([
  'unavailable',
  'deadline_exceeded',
  'canceled',
  'resource_exhausted',
  'aborted',
]);

/** The ordinary end of a call: the server has said all, and named no error. */
export const ENDED = lost('The server closed the stream');

/** No answer will come. @param sent - False when the server certainly did not act on the call. */
export function lost(reason: string, cause?: unknown, sent = true): Failed {
  return { kind: 'lost', sent, reason, cause };
}

/** An answer came that makes no sense. */
export function garbled(reason: string, cause?: unknown): Garbled {
  return { kind: 'garbled', reason, cause };
}

/** Reads one message of a server. */
export function decodeAnswer<O extends DescMessage>(schema: O, bytes: Uint8Array): UnaryResult<MessageShape<O>> {
  try {
    return { kind: 'answer', message: fromBinary(schema, bytes, { readUnknownFields: false }) };
  } catch (cause) {
    return garbled('The reply cannot be decoded', cause);
  }
}

/** Whether the server says that it has no such method. */
export function isUnknownMethod(end: StreamEnd): boolean {
  return end.kind === 'refused' && end.code === 'unimplemented' && end.detail === undefined;
}

/** A refusal that zkl did not write is a sign of something else: this tells of what. */
export function explained(end: StreamEnd): Failed {
  if (end.kind === 'unimplemented') return garbled(`The server responded with HTTP status ${end.status ?? 404}`);
  if (end.kind !== 'refused' || (end.detail !== undefined && end.detail.code !== '')) return end;
  const reason = `The server responded with ${end.code}: ${end.message}`;
  return PASSING_CODES.has(end.code) ? lost(reason) : garbled(reason);
}
