import { createServer, type Server } from 'node:http';
import { createServer as createHttp2Server, type Http2Server } from 'node:http2';
import type { ResolvedPortLimits } from '../../options/port-limits.js';

/** The HTTP/1.1 server of a port, within its limits. */
export function createHttp1(limits: ResolvedPortLimits): Server {
  return createServer({
    maxHeaderSize: limits.headerBytesMax,
    // node:http insists that the headers' share is no larger than the whole.
    headersTimeout: Math.min(limits.headersTimeoutMs, limits.requestTimeoutMs || limits.headersTimeoutMs),
    requestTimeout: limits.requestTimeoutMs,
    keepAliveTimeout: limits.keepAliveTimeoutMs,
    connectionsCheckingInterval: Math.min(1_000, limits.headersTimeoutMs),
    noDelay: true,
  });
}

/** The HTTP/2 server of a port, within its limits. It never listens. */
export function createHttp2(limits: ResolvedPortLimits): Http2Server {
  // nghttp2 ends a connection for resets too, from 33 a second on, and says less well why: the
  // guard is to come first. Node.js 20 does not know these.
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
