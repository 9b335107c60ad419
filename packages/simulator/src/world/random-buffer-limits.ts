import type { ClientBounds } from '@zkl/client-sdk/internal/channels';
import { PEER_LIMITS, type ServerBounds } from '@zkl/server/testing';
import { Random } from '@zkl/testing/virtual-time';

/**
 * The limits of all queues and buffers between clients and servers, and among servers. Small limits
 * test that a producer that finds a queue full is resumed later.
 */
export interface WorldBounds {
  readonly server: ServerBounds;
  readonly client: ClientBounds;
  /** How long a running server takes to load a snapshot. Default: only the time of its disk. */
  readonly loadMs?: number;
  /** The most calls that a client sends without waiting for responses. */
  readonly writesInFlightMax: number;
  readonly readsInFlightMax: number;
  /** The most bytes that a client writes to a stream before the server has read them. */
  readonly channelBytesMax: number;
  /** The sizes of the send buffer and the receive buffer of a socket between servers. */
  readonly socketBytesMax: number;
  readonly receivedBytesMax: number;
}

/** Limits of production size, which the small workload of a simulation never reaches. */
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
 * Draws each limit, from a few bytes, which most messages exceed, up to its production size. It
 * uses its own random stream, so the seed's other settings do not change.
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
      delivery: drawDelivery(seed),
      snapshotPieceBytes: random.pick([1, 1_000, server.snapshotPieceBytes]),
      indexSegmentChanges: new Random(seed, 2_341).pick([2, 5, 16, undefined]),
      touchesMax: random.pick([1, 2, server.touchesMax]),
      joinWaitMs: new Random(seed, 2_301).pick([1, 5, 200]),
      window: new Random(seed, 2_304).pick([
        { queueBytes: 1, freeBytes: 0, rounds: 0 },
        { queueBytes: 1, freeBytes: 700, rounds: 0 },
        { queueBytes: 600, freeBytes: 0, rounds: 2 },
        undefined,
      ]),
      supportsAwaitTurn: new Random(seed, 2_303).chance(0.7),
      keptStateBytesMax: new Random(seed, 2_311).pick([0, 0, 0, 4_000, undefined]),
      node: { windowBytes: new Random(seed, 2_331).pick([2_000, 1 << 25, 1 << 25]) },
      peers: {
        forwardsMax: random.pick([1, 3, PEER_LIMITS.forwardsMax]),
        forwardBytesMax: random.pick([1, 300, PEER_LIMITS.forwardBytesMax]),
        // Each snapshot frame costs a round trip, so tiny frames would make transfers time out.
        snapshotFrameBytes: random.pick([1_000, PEER_LIMITS.snapshotFrameBytes]),
        snapshotReadAheadBytes: random.pick([1, 2_000, PEER_LIMITS.snapshotReadAheadBytes]),
      },
    },
    client: {
      streamBytesInFlightMax: random.pick([1, 100, client.streamBytesInFlightMax]),
      watchBytesMax: random.pick([1, 50, client.watchBytesMax, client.watchBytesMax, client.watchBytesMax]),
    },
    loadMs: new Random(seed, 2_312).pick([0, 20, 150, 600]),
    writesInFlightMax: random.pick([1, 3, usual.writesInFlightMax]),
    readsInFlightMax: random.pick([1, 3, usual.readsInFlightMax]),
    channelBytesMax: random.pick([1, 300, usual.channelBytesMax]),
    socketBytesMax: random.pick([1, usual.socketBytesMax]),
    receivedBytesMax: random.pick([1, usual.receivedBytesMax]),
  };
}

/** Limits with which watch events wait for later turns. The seeds that tests name draw none. */
function drawDelivery(seed: number): ServerBounds['delivery'] {
  const random = new Random(seed, 2_406);
  if (!random.chance(0.4)) return undefined;
  return {
    turnBytes: random.pick([1, 1, 20_000]),
    roundBytes: random.pick([1, 200, 1 << 16]),
    backlogBytesPause: random.pick([0, 50, 1 << 17]),
    backlogBytesMax: random.pick([50, 1 << 26, 1 << 26]),
    waitingBytesMax: random.pick([1, 300, 1 << 21]),
    overtakingBytes: random.pick([0, 10_000, 1 << 20]),
    referencesMax: random.pick([1, 6, 1_000_000]),
    freeBytes: random.pick([0, 0, 200, 1 << 13]),
  };
}
