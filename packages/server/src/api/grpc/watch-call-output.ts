import { toBinary } from '@bufbuild/protobuf';
import type { Zxid } from '@zkl/consensus';
import { WatchBatchSchema, type WatchBatch } from '@zkl/protocol';
import type { ErrorCode } from '@zkl/wire';
import { unpooled } from '../../base/unpooled.ts';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { EventBuffer } from '../../coordination/stream/watch-event-buffer.ts';
import type { DeliveryQueue } from '../../coordination/watch/delivery-queue.ts';
import type { EncodedBatch, EventBatch, EventRun } from '../../coordination/watch/shared-events.ts';
import { progressToProto, snapshotToProto } from '../../coordination/watch/watch-messages.ts';
import type { SnapshotPiece, Watcher, WatchSink } from '../../coordination/watch/watcher.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { eventsFrame, isLarge, sendBatch, sendFrames } from '../rpc/watch-event-frames.ts';
import type { RpcStream } from '../rpc/rpc-stream.ts';

/** A message for each of these batches, or a large batch. All calls that send a run share them. */
const PARTS = new WeakMap<readonly EncodedBatch[], readonly (Uint8Array | EncodedBatch)[]>();

/** Adding a run to a write takes about as long as sending this many bytes. */
const RUN_BYTES = 64;

/** What a `WatchCallOutput` needs from its call. */
export interface WatchCall {
  /** The output was full and has been sent. */
  onWritable(): void;
  leaderId(): number;
  /** Whether this server slows down the writers that cause a backlog, as only the leader does. */
  pacesWriters(): boolean;
}

/** Sends the output of one `WatchService.Watch` call, in turns of the server's `DeliveryQueue`. */
export class WatchCallOutput implements WatchSink {
  readonly #rpc: RpcStream;
  readonly #delivery: DeliveryQueue;
  readonly #call: WatchCall;
  /** Empty unless the call is in the delivery queue. */
  readonly #events: EventBuffer;

  constructor(rpc: RpcStream, delivery: DeliveryQueue, call: WatchCall) {
    this.#rpc = rpc;
    this.#delivery = delivery;
    this.#call = call;
    this.#events = new EventBuffer(delivery);
  }

  get writable(): boolean {
    const { bytes, references } = this.#events;
    const hasSpace = bytes === 0 || (this.#delivery.hasSpace(bytes) && this.#delivery.acceptsReferences(references));
    return hasSpace && this.#rpc.writable;
  }

  fits(batch: EventBatch): boolean {
    return this.#rpc.fits?.(batch) ?? true;
  }

  events(watcher: Watcher, run: EventRun): void {
    this.#events.addRun(run, watcher.id);
    this.#flushOrWait();
  }

  progress(_watcher: Watcher, zxid: Zxid): void {
    this.#pushMessage(progressToProto(zxid));
  }

  snapshot(watcher: Watcher, piece: SnapshotPiece): void {
    this.#pushMessage(snapshotToProto(piece, watcher.spec.withData));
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

  /** Sends the output that waits, and then the error. */
  end(failure: Failure): void {
    this.#flush();
    this.#rpc.end(toConnectError(failure, this.#call.leaderId()));
  }

  #pushMessage(message: WatchBatch): void {
    this.#events.addMessage(toBinary(WatchBatchSchema, message), []);
    this.#flushOrWait();
  }

  #flushOrWait(): void {
    if (this.#delivery.maySend) this.#flush();
    else this.#delivery.wait(this.#onTurn);
  }

  readonly #onTurn = (): void => {
    this.#flush();
    if (this.#rpc.writable) this.#call.onWritable();
  };

  /** Many small runs take one write, or a late call would cost as much per event as any other. */
  #flush(): void {
    if (this.#events.bytes === 0) return;
    const rpc = this.#rpc;
    const { sendCost = 1 } = rpc;
    let frames: Uint8Array[] = [];
    let costBytes = 0;
    for (const { batches } of this.#events.take()) {
      for (const part of partsOf(batches)) {
        if ('body' in part) {
          sendFrames(rpc, frames);
          frames = [];
          // A long pass of the queue would only delay a follower's acks, until it lags too far to
          // serve. So there, a transport that is slower than gRPC keeps its own backlog.
          const isCharged = this.#call.pacesWriters();
          sendBatch(rpc, part, [], isCharged);
          costBytes += part.body.byteLength * (isCharged ? sendCost : 1);
        } else {
          frames.push(part);
          costBytes += (RUN_BYTES + part.byteLength) * sendCost;
        }
      }
    }
    sendFrames(rpc, frames);
    this.#delivery.onSent(costBytes, sendCost);
  }
}

/** Joins the frames of consecutive small batches, so that they take one write. */
function partsOf(batches: readonly EncodedBatch[]): readonly (Uint8Array | EncodedBatch)[] {
  const known = PARTS.get(batches);
  if (known !== undefined) return known;
  const parts: (Uint8Array | EncodedBatch)[] = [];
  const frames: Buffer[] = [];
  const joinFrames = (): void => {
    if (frames.length > 0) parts.push(frames.length === 1 ? frames.pop()! : unpooled(Buffer.concat(frames.splice(0))));
  };
  for (const batch of batches) {
    if (isLarge(batch)) {
      joinFrames();
      parts.push(batch);
    } else frames.push(eventsFrame([{ batches: [batch], ids: [] }]));
  }
  joinFrames();
  PARTS.set(batches, parts);
  return parts;
}
