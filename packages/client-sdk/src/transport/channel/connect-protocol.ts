import { fromBinary } from '@bufbuild/protobuf';
import { ErrorDetailSchema, type ErrorDetail } from '@zkl/protocol/lean';
import { ENDED, garbled, lost } from './call-results.ts';
import type { Failed, Refusal } from './channel.ts';

/** The content type of a unary call. */
export const UNARY_TYPE = 'application/proto';
/** An error body that is larger than this is not from a zkl server. */
export const ERROR_BYTES_MAX = 65_536;

/** The statuses that a proxy returns if the server behind it is down or overloaded. */
const TRANSIENT_STATUSES: ReadonlySet<number> = new Set([408, 429, 502, 503, 504]);

/** The maximum number of details to examine in an error. zkl's is usually the only one. */
const DETAILS_MAX = 16;

/** The headers of a request of the Connect protocol. */
export function connectHeaders(type: string, timeoutMs?: number): Record<string, string> {
  return {
    'content-type': type,
    'connect-protocol-version': '1',
    ...(timeoutMs !== undefined && { 'connect-timeout-ms': String(Math.ceil(timeoutMs)) }),
  };
}

/** The Authorization header for a bearer token, if there is one. */
export function tokenHeader(token: string | undefined): Record<string, string> {
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

/** The failure for a response whose status is not 200. */
export function failureOfResponse(status: number, body: Uint8Array): Failed {
  const reason = `The server responded with HTTP status ${status}`;
  return parseErrorBody(body) ?? (TRANSIENT_STATUSES.has(status) ? lost(reason) : garbled(reason));
}

/** Parses the last envelope of a stream, which says how the stream ended. */
export function parseEndOfStream(payload: Uint8Array): Failed {
  const json = parseJson(payload);
  const error = isRecord(json) ? json['error'] : null;
  if (error === undefined) return ENDED;
  return toRefusal(error) ?? garbled('The end-of-stream message cannot be decoded');
}

/**
 * Parses the body of a failed unary Connect call: JSON with a code, a message and typed details.
 *
 * @returns Undefined if the body has a different form.
 */
export function parseErrorBody(body: Uint8Array): Refusal | undefined {
  return toRefusal(parseJson(body));
}

function parseJson(body: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body));
  } catch {
    return undefined;
  }
}

function toRefusal(json: unknown): Refusal | undefined {
  if (!isRecord(json) || typeof json['code'] !== 'string') return undefined;
  const message = typeof json['message'] === 'string' ? json['message'] : '';
  return { kind: 'refused', code: json['code'], message, detail: findDetail(json['details']) };
}

function findDetail(details: unknown): ErrorDetail | undefined {
  if (!Array.isArray(details)) return undefined;
  for (const detail of details.slice(0, DETAILS_MAX) as unknown[]) {
    if (!isRecord(detail) || detail['type'] !== ErrorDetailSchema.typeName) continue;
    if (typeof detail['value'] !== 'string') return undefined;
    try {
      return fromBinary(ErrorDetailSchema, fromBase64(detail['value']));
    } catch {
      return undefined;
    }
  }
  return undefined;
}

/** Accepts both alphabets. The protobuf library's decoder would enlarge bundles for browsers. */
function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text.replaceAll('-', '+').replaceAll('_', '/')), (char) => char.charCodeAt(0));
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
