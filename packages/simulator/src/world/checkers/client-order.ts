import { showZxid, type WorldChecker, type WorldView } from '../checker.ts';
import type { CallRecord } from '../checker-records.ts';

/**
 * The calls on one stream take effect in the order in which they were made: a call sees all earlier
 * writes, and no client sees an older state than before. A read that was not awaited may also see
 * later writes. A write with an unknown outcome takes effect in its place among the writes, or
 * never.
 */
export function clientOrder(world: WorldView): WorldChecker {
  const streams = new Map<string, CallRecord[]>();
  const writes = new WriteOrder(world);
  return {
    onApplied: (_server, _block, _state, isNew) => {
      if (isNew) writes.placeUnknown();
    },
    onCall: (call) => {
      if (call.consistency === 'write') writes.add(call);
      if (call.outcome !== 'done') return;
      const key = streamOf(call);
      let calls = streams.get(key);
      if (calls === undefined) streams.set(key, (calls = []));
      for (let at = calls.length - 1; at >= Math.max(0, calls.length - 20); at--) {
        const other = calls[at]!;
        const [first, second] = isBefore(other, call) ? [other, call] : [call, other];
        if (!isBefore(first, second)) continue;
        if (first.consistency === 'write' && second.consistency === 'write') continue;
        // A read may see a later write that was sent before the read got its response.
        if (second.consistency === 'write' && second.start <= first.end) continue;
        if (second.zxid! < first.zxid!) violate(world, first, second);
      }
      calls.push(call);
    },
  };
}

/** Compares the writes of each stream. It finds those with an unknown outcome by their values. */
class WriteOrder {
  readonly #world: WorldView;
  readonly #placed = new Map<string, CallRecord[]>();
  readonly #unknown = new Set<CallRecord>();

  constructor(world: WorldView) {
    this.#world = world;
  }

  add(write: CallRecord): void {
    if (write.outcome === 'done') return this.#place(write);
    if (write.outcome !== 'unknown' || write.values.length === 0) return;
    this.#unknown.add(write);
    this.placeUnknown();
  }

  placeUnknown(): void {
    for (const write of this.#unknown) {
      const zxid = write.values.map((value) => this.#world.committed.zxidOfValue(value)).find(Boolean);
      if (zxid === undefined) continue;
      this.#unknown.delete(write);
      this.#world.count('unknown write took effect');
      this.#place({ ...write, what: `${write.what} (given up)`, zxid });
    }
  }

  #place(write: CallRecord): void {
    const others = this.#placed.get(streamOf(write)) ?? [];
    for (const other of others) {
      const [first, second] = isBefore(other, write) ? [other, write] : [write, other];
      if (isBefore(first, second) && second.zxid! <= first.zxid!) violate(this.#world, first, second);
    }
    others.push(write);
    this.#placed.set(streamOf(write), others);
  }
}

function streamOf({ client, stream }: CallRecord): string {
  return `${client.name} ${stream}`;
}

/** Unary calls are ordered only if one ended before the other began. */
function isBefore(first: CallRecord, second: CallRecord): boolean {
  return first.number < second.number && (!first.client.isUnary || first.end <= second.start);
}

function violate(world: WorldView, first: CallRecord, second: CallRecord): void {
  const [earlier, later] = [first, second].map(({ what, zxid }) => `"${what}" at ${showZxid(zxid!)}`);
  world.violate('client-order', `${first.client.name} made ${earlier} before ${later}`);
}
