import { createServer, type Server } from 'node:http';
import { createServer as createHttp2Server, type Http2Server } from 'node:http2';
import type { ResolvedPortLimits } from '../../options/port-limits.js';

/** Creates the HTTP/1.1 server of a port, configured with the port's limits. */
export function createHttp1(limits: ResolvedPortLimits): Server {
  return createServer({
    maxHeaderSize: limits.headerBytesMax,
    // node:http throws if `headersTimeout` is greater than `requestTimeout`.
    headersTimeout: Math.min(limits.headersTimeoutMs, limits.requestTimeoutMs || limits.headersTimeoutMs),
    requestTimeout: limits.requestTimeoutMs,
    keepAliveTimeout: limits.keepAliveTimeoutMs,
    connectionsCheckingInterval: Math.min(1_000, limits.headersTimeoutMs),
    noDelay: true,
  });
}

/**
 * Creates the HTTP/2 server of a port, configured with the port's limits. It never listens itself:
 * the port hands it connections.
 */
export function createHttp2(limits: ResolvedPortLimits): Http2Server {
  // nghttp2 has its own limit on stream resets (33 a second by default), but closes with a less
  // helpful error. Set it to twice the limit of `Http2Guard`, so that the guard acts first. Node.js
  // 20 ignores these two options.
  const later = { streamResetBurst: 2 * limits.http2ResetBurst, streamResetRate: 2 * limits.http2ResetsPerSecond };
  return createHttp2Server({
    ...later,
    maxSessionMemory: limits.http2SessionMemoryMiB,
    maxSettings: 32,
    maxSessionInvalidFrames: limits.http2InvalidFramesMax,
    maxSessionRejectedStreams: limits.http2InvalidFramesMax,
    settings: {
      enablePush: false,
      initialWindowSize: limits.http2StreamWindowBytes,
      maxConcurrentStreams: limits.http2StreamsMax,
      maxHeaderListSize: limits.headerBytesMax,
    },
  });
}
