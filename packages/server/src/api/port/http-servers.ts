import { createServer, type Server } from 'node:http';
import { createServer as createHttp2Server, type Http2Server } from 'node:http2';
import type { ResolvedPortLimits } from '../../options/port-limits.ts';
import { UPLOAD_PINGS_MAX } from './pings-during-upload.ts';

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
  return createHttp2Server({
    // nghttp2's own limit on resets also counts cancelled watches, so `Http2Guard` takes its place.
    streamResetBurst: 10 * limits.http2ResetBurst,
    streamResetRate: 1_000 * limits.http2ResetsPerSecond,
    // In MB. Reaching it would close the connection. Unsent responses are limited by `Holding`, and
    // requests by the flow-control windows and the number of streams.
    maxSessionMemory: 4_096,
    maxOutstandingPings: UPLOAD_PINGS_MAX,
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
