import { fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  AttachRequestSchema,
  AttachResponseSchema,
  type AttachResponse,
  type SnapshotPart,
  type WatchBatch,
} from '@zkl/protocol';
import type { Random } from '@zkl/testing/virtual-time';
import type { ClientMessage, ServerMessage } from './call-messages.ts';
import type { ChannelHooks } from './channel-hooks.ts';
import { WithoutClusterUuid, WithoutFields } from './planted-identity.ts';
import type { Party } from './network.ts';

const NONE: ChannelHooks = { onMessage: (_, message) => message, onSend: (_, message) => message };

const SWITCHES = [
  'watch-resume-skips',
  'watch-tells-after-the-reply',
  'watch-splits-a-transaction',
  'mirror-applies-half-a-batch',
  'watch-tells-another-previous-value',
  'watch-resets-without-snapshot',
  'slow-reader-loses-events',
  'session-confirmed-by-nobody',
];

/**
 * Returns the hooks for a client's channels, which plant bugs in watches and heartbeats by changing
 * the messages of its streams.
 */
export function plantInChannel(bugs: ReadonlySet<string>, random: Random): (server: Party) => ChannelHooks {
  // The zxid that a client has seen would also keep it from a server with less data.
  if (bugs.has('client-follows-any-address')) return () => new WithoutClusterUuid({ lastSeenZxid: 0n });
  if (bugs.has('rollback-is-not-checked')) return () => new WithoutFields({ lastSeenZxid: 0n });
  if (!SWITCHES.some((name) => bugs.has(name))) return () => NONE;
  const planted = new PlantedStreams(bugs, random);
  return () => ({
    onMessage: (server, message) => planted.onMessage(server, message),
    onSend: (server, message) => planted.onSend(server, message),
  });
}

/** The state that the bugs planted in a client's channel keep for one stream. */
interface StreamState {
  readonly isFirst: boolean;
  hasSkipped: boolean;
  late: WatchBatch[];
  overdue: WatchBatch[];
  ping: bigint;
}

class PlantedStreams {
  readonly #bugs: ReadonlySet<string>;
  readonly #random: Random;
  readonly #streams = new Map<string, StreamState>();

  constructor(bugs: ReadonlySet<string>, random: Random) {
    this.#bugs = bugs;
    this.#random = random;
  }

  onSend(server: Party, message: ClientMessage): ClientMessage {
    if (message.kind === 'open') {
      const isFirst = this.#streams.size === 0;
      this.#streams.set(`${server}/${message.id}`, { isFirst, hasSkipped: false, late: [], overdue: [], ping: 0n });
    }
    const state = 'id' in message ? this.#streams.get(`${server}/${message.id}`) : undefined;
    if (message.kind === 'message' && state !== undefined) {
      const { ping } = fromBinary(AttachRequestSchema, message.bytes);
      if (ping > state.ping) state.ping = ping;
    }
    return message;
  }

  onMessage(server: Party, message: ServerMessage): ServerMessage {
    const state = 'id' in message ? this.#streams.get(`${server}/${message.id}`) : undefined;
    if (message.kind !== 'message' || state === undefined) return message;
    const response = fromBinary(AttachResponseSchema, message.bytes);
    this.#corrupt(response, state);
    return { ...message, bytes: toBinary(AttachResponseSchema, response) };
  }

  #corrupt(response: AttachResponse, state: StreamState): void {
    const bugs = this.#bugs;
    const firstBatch = response.events.findIndex(({ events }) => events.length > 0);
    if (bugs.has('watch-resume-skips') && !state.isFirst && !state.hasSkipped && firstBatch >= 0) {
      state.hasSkipped = true;
      response.events.splice(firstBatch, 1);
    }
    if (bugs.has('slow-reader-loses-events') && firstBatch >= 0 && this.#random.chance(0.05))
      response.events.splice(firstBatch, 1);
    if (bugs.has('watch-tells-after-the-reply')) {
      // Planted bug: events are held back until a later message, so that responses overtake them.
      const waiting = [...state.late, ...response.events];
      const isReply = response.replies.byteLength > 0;
      response.events = isReply ? [] : state.overdue;
      state.overdue = isReply ? [...state.overdue, ...waiting] : [];
      state.late = isReply ? [] : waiting;
    }
    for (const batch of response.events) this.#corruptBatch(batch);
    // Planted bug: any message from the server counts as the leader's confirmation of a heartbeat.
    if (bugs.has('session-confirmed-by-nobody')) response.pong = state.ping;
  }

  #corruptBatch(batch: WatchBatch): void {
    const bugs = this.#bugs;
    const splits = bugs.has('watch-splits-a-transaction') || bugs.has('mirror-applies-half-a-batch');
    if (splits && batch.events.length > 1) batch.events = batch.events.slice(0, Math.floor(batch.events.length / 2));
    if (bugs.has('watch-tells-another-previous-value')) {
      for (const event of batch.events) {
        if (event.previousData !== undefined && event.data !== undefined) event.previousData = event.data;
      }
    }
    if (bugs.has('watch-resets-without-snapshot') && batch.snapshot !== undefined) emptied(batch.snapshot);
  }
}

function emptied(part: SnapshotPart): void {
  part.nodes = part.nodes.slice(0, 1);
}
