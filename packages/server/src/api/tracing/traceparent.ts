/** The span of a caller. */
export interface TraceParent {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceFlags: number;
}

const TRACEPARENT = /^(?!ff)([\da-f]{2})-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-|$)/;

/** Reads the header `traceparent` of W3C Trace Context. Undefined when it is malformed. */
export function parseTraceparent(header: string): TraceParent | undefined {
  const [, version, traceId = '', spanId = '', flags = '', more] = TRACEPARENT.exec(header) ?? [];
  // Only later versions may have more fields.
  if (version === undefined || (version === '00' && more !== '')) return undefined;
  return { traceId, spanId, traceFlags: Number.parseInt(flags, 16) };
}
