import {
  ChangeType as ProtoType,
  ResetReason,
  type SnapshotPart,
  type WatchBatch,
  type WatchEvent as ProtoEvent,
} from '@zkl/protocol/lean';
import type { ChangeType } from '@zkl/wire';
import { badArguments } from '../../base/options/validate.ts';
import { decodeText, ownBytes } from '../../engine/codec/znode-data.ts';
import { fromProtoStat } from '../../engine/codec/proto-stat.ts';
import type { SharedBatch } from '../../engine/stream/watches/shared-batch.ts';
import type { ChangeEvent, ResetEvent, SnapshotNode, WatchStep } from '../../base/api/watch.ts';

/** The fields that the watch's events include. */
export interface Carried {
  readonly data: boolean;
  readonly stat: boolean;
  readonly previousData: boolean;
  /** The chroot, which is removed from every path. */
  readonly root: string;
}

const TYPES = new Map<ProtoType, ChangeType>([
  [ProtoType.CREATED, 'created'],
  [ProtoType.SET, 'set'],
  [ProtoType.DELETED, 'deleted'],
]);

const REASONS = new Map<ResetReason, ResetEvent['reason']>([
  [ResetReason.REQUESTED, 'requested'],
  [ResetReason.TOO_SLOW, 'tooSlow'],
]);

/**
 * Events stay plain data that can be compared and cloned, so `text` is neither enumerable nor
 * inherited. A shared accessor takes no memory in the event, and allows `const { text } = event`.
 */
const TEXT: PropertyDescriptor & ThisType<ChangeEvent> = {
  configurable: true,
  get() {
    return (): string => {
      if (this.data !== undefined || this.type === 'deleted') return decodeText(this.data ?? null);
      throw badArguments('The event has no data for text()', 'Watch with { data: true }', this.path);
    };
  },
  set(value: unknown) {
    Object.defineProperty(this, 'text', { value, writable: true, enumerable: true });
  },
};

const withText = <T>(fields: T) => Object.defineProperty(fields, 'text', TEXT) as T & { text(): string };

/**
 * Converts incoming batches into steps. It drops duplicates, and assembles snapshots from their
 * parts.
 */
export class WatchBatches {
  /** Watches with the same key convert a batch into the same step. */
  readonly key: number;
  readonly #carried: Carried;
  #parts: SnapshotNode[] | undefined;

  constructor(carried: Carried) {
    const { data, stat, previousData, root } = carried;
    this.#carried = carried;
    this.key = 8 * root.length + 4 * Number(data) + 2 * Number(stat) + Number(previousData);
  }

  /** Discards a partial snapshot after a lost stream. The server sends it again from the start. */
  cut(): void {
    this.#parts = undefined;
  }

  /** @param told - Batches at or before this zxid are duplicates. */
  step(shared: SharedBatch, told: bigint | undefined): WatchStep | undefined {
    const { zxid, snapshot } = shared.batch;
    if (snapshot !== undefined) return this.#snapshot(snapshot, zxid);
    if (told !== undefined && zxid <= told) return undefined;
    return shared.step(this);
  }

  make({ zxid, events }: WatchBatch): WatchStep {
    if (events.length === 0) return { kind: 'progress', zxid };
    return { kind: 'events', zxid, events: events.map((event) => this.#event(event, zxid)) };
  }

  #snapshot(part: SnapshotPart, zxid: bigint): WatchStep | undefined {
    if (part.first) this.#parts = [];
    const nodes = this.#parts;
    if (nodes === undefined) return undefined;
    for (const { path, stat, data } of part.nodes) {
      const node = { path: this.#unrooted(path), stat: fromProtoStat(stat) };
      nodes.push(withText(this.#carried.data ? { ...node, data: ownBytes(data) } : node));
    }
    if (!part.last) return undefined;
    this.#parts = undefined;
    const reason = REASONS.get(part.reason) ?? 'historyGone';
    return { kind: 'reset', zxid, reset: { type: 'reset', reason, zxid, nodes } };
  }

  #event(event: ProtoEvent, zxid: bigint): ChangeEvent {
    const { data, stat, previousData } = this.#carried;
    const type = TYPES.get(event.type) ?? 'set';
    return withText({
      type,
      path: this.#unrooted(event.path),
      zxid,
      ...(stat && { stat: fromProtoStat(event.stat) }),
      ...(data && type !== 'deleted' && { data: ownBytes(event.data) }),
      ...(previousData && type !== 'created' && { previousData: ownBytes(event.previousData) }),
    });
  }

  #unrooted(path: string): string {
    return path.slice(this.#carried.root.length) || '/';
  }
}
