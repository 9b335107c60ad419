import { compareZxid, maxZxid, ZXID_ZERO, type Ready, type Status, type Zxid } from '@zkl/consensus';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';
import type { PendingRead } from './checker.ts';
import type { Settings } from './settings.ts';
import type { CoreServer } from './server.ts';

export interface WorkloadContext {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly settings: Settings;
  readonly servers: readonly CoreServer[];
}

const PAYLOADS = [0, 16, 64, 256].map((size) => new Uint8Array(size));
/** Shared by all large writes, because allocating each would dominate the time of a scene. */
const LARGEST_PAYLOAD = new Uint8Array(4 << 20);

const WAITING_MAX = 150;

/**
 * Simulated clients. They write to any server that claims to lead, even a deposed one, and read
 * from any server.
 */
export class Workload {
  readonly #context: WorkloadContext;
  readonly #reads = new Map<number, PendingRead>();
  #floor: Zxid = ZXID_ZERO;
  #ticket = 0;
  /** Counts the calls of `stop`, each of which cancels the timers that were set before it. */
  #stops = 0;
  assigned = 0;
  refused = 0;
  readsServed = 0;

  constructor(context: WorkloadContext) {
    this.#context = context;
  }

  start(): void {
    const { proposeEvery, readEvery } = this.#context.settings;
    this.#every(proposeEvery, () => this.#propose());
    this.#every(readEvery, () => this.#read());
  }

  stop(): void {
    this.#stops++;
  }

  /** Records a zxid that was committed or read somewhere, which every later read must see. */
  raiseFloor(zxid: Zxid): void {
    if (compareZxid(zxid, this.#floor) > 0) this.#floor = maxZxid(this.#floor, zxid);
  }

  onReady(ready: Ready): void {
    this.assigned += ready.assigned.length;
    this.refused += ready.refused.length;
    for (const { ticket } of ready.refused) this.#reads.delete(ticket);
  }

  /** Removes and returns the pending linearizable read that the core knows by this ticket. */
  takeRead(ticket: number): PendingRead | undefined {
    const read = this.#reads.get(ticket);
    this.#reads.delete(ticket);
    if (read !== undefined) this.readsServed++;
    return read;
  }

  proposeAt(server: CoreServer, bytes?: number): void {
    const { random, queue } = this.#context;
    const count = random.between(1, 4);
    const payload = bytes === undefined ? random.pick(PAYLOADS) : LARGEST_PAYLOAD.subarray(0, bytes);
    server.input({ kind: 'propose', ticket: ++this.#ticket, count, payload, timeMs: queue.now });
  }

  #every(mean: number, action: () => void): void {
    const { queue, random } = this.#context;
    const stops = this.#stops;
    queue.after(1 + random.below(2 * mean), () => {
      if (this.#stops !== stops) return;
      action();
      this.#every(mean, action);
    });
  }

  #propose(): void {
    const { random, servers } = this.#context;
    const leaders = servers.filter((server) => server.core !== undefined && isServingLeader(server.core.status));
    const server = leaders.length > 0 && !random.chance(0.05) ? random.pick(leaders) : random.pick(servers);
    if (!isOverloaded(server)) this.proposeAt(server);
  }

  /** Starts a read. Half of the reads go to a server that considers itself the leader. */
  #read(): void {
    const { random, servers } = this.#context;
    const leading = servers.filter((each) => each.core?.status.role === 'leading');
    const server = random.pick(leading.length > 0 && random.chance(0.5) ? leading : servers);
    if (!server.isRunning) return;
    const ticket = ++this.#ticket;
    this.#reads.set(ticket, { ticket, server: server.id, floor: this.#floor });
    server.input({ kind: 'read', ticket });
  }
}

/** Whether a real server would refuse a write, because over `pendingWritesMax` are waiting. */
function isOverloaded({ core }: CoreServer): boolean {
  return core !== undefined && core.last.counter - core.committed.counter > WAITING_MAX;
}

export function isServingLeader(status: Status): boolean {
  return status.role === 'leading' && status.serving;
}
