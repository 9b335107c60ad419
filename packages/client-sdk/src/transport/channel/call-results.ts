import { fromBinary, type DescMessage, type MessageShape } from '@bufbuild/protobuf';
import type { Failed, Garbled, StreamEnd, UnaryResult } from './channel.ts';

/** The codes that a proxy returns if the server behind it is down or overloaded. */
const TRANSIENT_CODES: ReadonlySet<string> = new Set([
  'unavailable',
  'deadline_exceeded',
  'canceled',
  'resource_exhausted',
  'aborted',
]);

/** The normal end of a call: the server has finished without an error. */
export const ENDED = lost('The server closed the stream');

/**
 * No response will arrive.
 *
 * @param sent - False if the server certainly did not process the call.
 */
export function lost(reason: string, cause?: unknown, sent = true): Extract<Failed, { kind: 'lost' }> {
  return { kind: 'lost', sent, reason, cause };
}

/** A response arrived, but is invalid. */
export function garbled(reason: string, cause?: unknown): Garbled {
  return { kind: 'garbled', reason, cause };
}

/** Decodes one message from a server. */
export function decodeResponse<O extends DescMessage>(schema: O, bytes: Uint8Array): UnaryResult<MessageShape<O>> {
  try {
    return { kind: 'answer', message: fromBinary(schema, bytes, { readUnknownFields: false }) };
  } catch (cause) {
    return garbled('The reply cannot be decoded', cause);
  }
}

/** Whether the server reports that it has no such method. */
export function isUnknownMethod(end: StreamEnd): boolean {
  return end.kind === 'refused' && end.code === 'unimplemented' && end.detail === undefined;
}

/**
 * Classifies a refusal that did not come from zkl's own code, such as a proxy's, as `lost` if it is
 * temporary and otherwise as `garbled`.
 */
export function explained(end: StreamEnd): Failed {
  if (end.kind === 'unimplemented') return garbled(`The server responded with HTTP status ${end.status ?? 404}`);
  if (end.kind !== 'refused' || (end.detail !== undefined && end.detail.code !== '')) return end;
  const reason = `The server responded with ${end.code}: ${end.message}`;
  return TRANSIENT_CODES.has(end.code) ? lost(reason) : garbled(reason);
}
