import type { WatchBatch } from '@zkl/protocol';
import type { EventBatch } from '../watch/shared-events.js';
import { eventsToProto } from '../watch/watch-messages.js';

/**
 * One watch message (events, progress, snapshot part or error) for one or more watches of a stream.
 */
export interface StepEvents {
  /** The events, shared by all streams that receive them. Undefined for other kinds of message. */
  readonly batch: EventBatch | undefined;
  /** The ids of the watches that receive this message. */
  readonly ids: number[];
  /** Approximate encoded size of the message. */
  readonly bytes: number;
  /** The protobuf message to send to the client. */
  readonly message: WatchBatch;
}

/**
 * A batch of events queued for watches of one stream. The protobuf message is built on demand,
 * because some transports send a cached encoding of the batch instead.
 */
export class StepChanges implements StepEvents {
  readonly batch: EventBatch;
  readonly ids: number[];

  constructor(batch: EventBatch, id: number) {
    this.batch = batch;
    this.ids = [id];
  }

  get bytes(): number {
    return this.batch.bytes;
  }

  get message(): WatchBatch {
    return eventsToProto(this.batch, this.ids);
  }
}
