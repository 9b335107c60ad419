import { create, toBinary } from '@bufbuild/protobuf';
import type { Zxid } from '@zkl/consensus';
import { WatchRequestSchema, WatchResponseSchema, type WatchBatch, type WatchRequest } from '@zkl/protocol';
import type { ErrorCode } from '@zkl/wire';
import type { Permit } from '../../security/auth/permit.js';
import { toConnectError } from '../rpc/connect-error.js';
import { rejected, type Failure } from '../../base/failure.js';
import type { UnaryRequests } from '../services/unary-requests.js';
import { watchStartOf } from '../services/watch-request.js';
import { openWatch } from '../../coordination/watch/open-watch.js';
import type { EventBatch } from '../../coordination/watch/shared-events.js';
import { eventsToProto, progressToProto, snapshotToProto } from '../../coordination/watch/watch-messages.js';
import type { WatchHub } from '../../coordination/watch/watch-hub.js';
import type { SnapshotPiece, Watcher, WatchSink } from '../../coordination/watch/watcher.js';
import { frameOf } from './grpc-body.js';
import { decodeRequest } from '../rpc/request-limits.js';
import type { RpcStream } from '../rpc/rpc-stream.js';

/**
 * Cache of encoded event batches, so that a batch for many watches is encoded once. An entry lives
 * as long as its batch.
 */
const FRAMES = new WeakMap<EventBatch, Buffer>();

/** How long the server waits for the request message of a new Watch call. */
const REQUEST_WAIT_MS = 10_000;

/** The gRPC specification prescribes UNIMPLEMENTED for a wrong number of messages. */
const NOT_ONE_REQUEST = rejected('UNIMPLEMENTED', {
  message: 'A Watch call must have exactly one request message.',
  hint: 'Start a separate call for each watch.',
});

/** Serves `WatchService.Watch`: one watch per call, for clients that have no session stream. */
export function serveWatch(
  rpc: RpcStream,
  unary: UnaryRequests,
  hub: WatchHub,
  shutdown: AbortSignal,
  permit: Permit | undefined,
): void {
  const sink = new RpcSink(rpc, unary);
  let watcher: Watcher | undefined;
  const onShutdown = (): void => sink.end(rejected('SHUTTING_DOWN'));
  shutdown.addEventListener('abort', onShutdown, { once: true });
  const timer = setTimeout(() => sink.end(rejected('REQUEST_TIMEOUT')), REQUEST_WAIT_MS);
  rpc.open({
    onMessage: (bytes) => {
      clearTimeout(timer);
      if (watcher !== undefined) return sink.end(NOT_ONE_REQUEST);
      const request = decode(bytes);
      if (request === undefined) return sink.end(rejected('MARSHALLING_ERROR'));
      const start = unary.closedToWatch(request.history) ?? watchStartOf(request);
      if ('code' in start) return sink.end(start);
      const client = { permit, owner: unary.owners.of(permit, rpc.remoteAddress) };
      const opened = openWatch(hub, { ...start, sink }, client, (_watcher, failure) => sink.end(failure));
      if ('code' in opened) return sink.end(opened);
      watcher = opened;
      const header = unary.header(unary.state.appliedZxid);
      rpc.send(frameOf(toBinary(WatchResponseSchema, create(WatchResponseSchema, { header }))));
      return undefined;
    },
    onEnd: () => {
      if (watcher === undefined) sink.end(NOT_ONE_REQUEST);
    },
    onWritable: () => {
      if (watcher !== undefined) hub.onWritable(watcher);
    },
    onClose: () => {
      clearTimeout(timer);
      shutdown.removeEventListener('abort', onShutdown);
      if (watcher !== undefined) hub.remove(watcher);
    },
  });
}

class RpcSink implements WatchSink {
  readonly #rpc: RpcStream;
  readonly #unary: UnaryRequests;

  constructor(rpc: RpcStream, unary: UnaryRequests) {
    this.#rpc = rpc;
    this.#unary = unary;
  }

  get writable(): boolean {
    return this.#rpc.writable;
  }

  events(_watcher: Watcher, batch: EventBatch): void {
    let frame = FRAMES.get(batch);
    if (frame === undefined) FRAMES.set(batch, (frame = framed(eventsToProto(batch, []))));
    this.#rpc.send(frame);
  }

  progress(_watcher: Watcher, zxid: Zxid): void {
    this.#rpc.send(framed(progressToProto(zxid, [])));
  }

  snapshot(watcher: Watcher, piece: SnapshotPiece): void {
    this.#rpc.send(framed(snapshotToProto(piece, watcher.spec.withData, [])));
  }

  fail(_watcher: Watcher, code: ErrorCode): void {
    this.end(rejected(code));
  }

  caughtUp(): void {
    // Nothing to do: unlike a session stream, this stream holds back no replies until the watch
    // catches up.
  }

  fellBehind(): void {
    // Nothing to record: the stream has only this watch, and resumes it on every `onWritable`.
  }

  end(failure: Failure): void {
    this.#rpc.end(toConnectError(failure, this.#unary.leaderId));
  }
}

function framed(batch: WatchBatch): Buffer {
  return frameOf(toBinary(WatchResponseSchema, create(WatchResponseSchema, { batch })));
}

function decode(bytes: Uint8Array): WatchRequest | undefined {
  try {
    return decodeRequest(WatchRequestSchema, bytes);
  } catch {
    return undefined;
  }
}
