import type { ClientBounds } from '@zkl/client-sdk/channels';
import type { ServerBounds } from '@zkl/server/testing';
import { Random } from '../shared/random.js';

/** What may wait anywhere between clients and servers, and between servers: whoever finds one of these full has to be woken. */
export interface WorldBounds {
  readonly server: ServerBounds;
  readonly client: ClientBounds;
  /** Calls that a client sends before it has answers. */
  readonly writesInFlightMax: number;
  readonly readsInFlightMax: number;
  /** Bytes that a client has written on a stream and the server has not taken. */
  readonly channelBytesMax: number;
  /** Bytes that a server has written to another one, and those that its system takes for it before it reads. */
  readonly socketBytesMax: number;
  readonly receivedBytesMax: number;
}

/** As they are elsewhere: little data meets none of them. */
export const USUAL_BOUNDS: WorldBounds = {
  server: {
    stream: { operationsMax: 8_192, operationBytesMax: 1 << 22, replyBytesMax: 1 << 20, eventBytesMax: 1 << 18 },
    snapshotPieceBytes: 1 << 18,
    touchesMax: 16_384,
    peers: {},
  },
  client: { streamBytesInFlightMax: 1 << 21, watchBytesMax: 1 << 24 },
  writesInFlightMax: 1_024,
  readsInFlightMax: 1_024,
  channelBytesMax: 1 << 20,
  socketBytesMax: 1 << 14,
  receivedBytesMax: 1 << 16,
};

/**
 * Draws them all, from a few bytes, where every second message meets a bound, to what they are elsewhere. By a chance of their own: all else of a seed stays as it is.
 */
export function drawWorldBounds(seed: number): WorldBounds {
  const random = new Random(seed, 23);
  const { server, client, ...usual } = USUAL_BOUNDS;
  const { stream } = server;
  return {
    server: {
      stream: {
        operationsMax: random.pick([1, 3, stream.operationsMax]),
        operationBytesMax: random.pick([1, 200, stream.operationBytesMax]),
        replyBytesMax: random.pick([0, 100, stream.replyBytesMax]),
        eventBytesMax: random.pick([1, 100, 1_000, stream.eventBytesMax]),
      },
      snapshotPieceBytes: random.pick([1, 1_000, server.snapshotPieceBytes]),
      touchesMax: random.pick([1, 2, server.touchesMax]),
      joinWaitMs: new Random(seed, 2_301).pick([1, 5, 200]),
      rollbackDelayMs: new Random(seed, 2_302).pick([2_000, 3_000]),
      peers: {
        forwardsMax: random.pick([1, 3, undefined]),
        forwardBytesMax: random.pick([1, 300, undefined]),
        // Each waits for the way there and back: many of them would take longer than anybody waits.
        snapshotFrameBytes: random.pick([1_000, undefined]),
        snapshotReadAheadBytes: random.pick([1, 2_000, undefined]),
      },
    },
    client: {
      streamBytesInFlightMax: random.pick([1, 100, client.streamBytesInFlightMax]),
      watchBytesMax: random.pick([1, 50, client.watchBytesMax, client.watchBytesMax, client.watchBytesMax]),
    },
    writesInFlightMax: random.pick([1, 3, usual.writesInFlightMax]),
    readsInFlightMax: random.pick([1, 3, usual.readsInFlightMax]),
    channelBytesMax: random.pick([1, 300, usual.channelBytesMax]),
    socketBytesMax: random.pick([1, usual.socketBytesMax]),
    receivedBytesMax: random.pick([1, usual.receivedBytesMax]),
  };
}
