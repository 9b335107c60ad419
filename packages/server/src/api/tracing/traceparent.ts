/** The caller's span, as given in a `traceparent` header. */
export interface TraceParent {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceFlags: number;
}

const TRACEPARENT = /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-|$)/;

/** Parses the W3C Trace Context header `traceparent`. Returns undefined if it is malformed. */
export function parseTraceparent(header: string): TraceParent | undefined {
  const [, version, traceId = '', spanId = '', flags = '', more] = TRACEPARENT.exec(header) ?? [];
  // Version 00 has exactly four fields. Later versions may append more.
  if (version === undefined || (version === '00' && more !== '')) return undefined;
  return { traceId, spanId, traceFlags: Number.parseInt(flags, 16) };
}
