import type { CoreContext } from './core-context.ts';
import { roundTripTicksMaxOf } from './tick-timeouts.ts';
import { compareZxid, type Zxid } from './zxid.ts';

/**
 * Decides whether a serving learner receives the log so late that clients would see outdated data.
 * A backlog can be in two places. One that waits on the leader shows in the commit point of pings.
 * One that waits in the link delays the pings too, and shows only in the round trip of a probe.
 */
export class LagDetector {
  readonly #ctx: CoreContext;
  /** A commit point of the leader that this log has not reached, and when a ping reported it. */
  #missing: { readonly zxid: Zxid; readonly at: number } | undefined;
  #lacksBlocks = false;
  /** The unanswered read requests that serve as probes, oldest first. */
  readonly #probes: { readonly request: number; readonly at: number }[] = [];
  #probedAt: number;
  #wasProbeLate = false;
  #hasNewData = false;

  constructor(ctx: CoreContext) {
    this.#ctx = ctx;
    this.#probedAt = ctx.now;
  }

  get isLagging(): boolean {
    return this.#lacksBlocks || this.#wasProbeLate || this.#isProbeLate;
  }

  /** Whether to send a read request now. An idle link has no queue, and needs no probe. */
  get needsProbe(): boolean {
    return this.#isProbeDue && (this.#hasNewData || this.#wasProbeLate);
  }

  onData(): void {
    this.#hasNewData = true;
  }

  onPing(leaderCommitted: Zxid): void {
    const { now, committed } = this.#ctx;
    if (compareZxid(leaderCommitted, committed) <= 0) {
      this.#lacksBlocks = false;
    } else if (this.#missing === undefined || compareZxid(this.#missing.zxid, committed) <= 0) {
      this.#missing = { zxid: leaderCommitted, at: now };
    }
  }

  onTick(): void {
    const { now, ticks, disk, committed } = this.#ctx;
    if (this.#missing === undefined || compareZxid(this.#missing.zxid, committed) <= 0) return;
    // Slow commits excuse a slow disk. They must not excuse a slow link, which delays them itself.
    const diskTicks = Math.min(disk.allowanceTicks, disk.isStalled ? Infinity : disk.commitTicksMax);
    if (now - this.#missing.at >= Math.max(ticks.sync, diskTicks)) this.#lacksBlocks = true;
  }

  onReadRequest(request: number): void {
    if (!this.#isProbeDue) return;
    this.#probes.push({ request, at: this.#ctx.now });
    this.#probedAt = this.#ctx.now;
    this.#hasNewData = false;
  }

  onReadReply(request: number): void {
    while (this.#probes.length > 0 && this.#probes[0]!.request <= request) {
      this.#wasProbeLate = this.#isProbeLate;
      this.#probes.shift();
    }
  }

  get #isProbeDue(): boolean {
    return this.#ctx.now - this.#probedAt >= this.#ctx.ticks.sync && !this.#isProbeLate;
  }

  get #isProbeLate(): boolean {
    const { now, ticks } = this.#ctx;
    return now - (this.#probes[0]?.at ?? now) >= roundTripTicksMaxOf(ticks);
  }
}
