import type { Simulation } from '@zkl/testing/simulation';
import type { Random } from '@zkl/testing/virtual-time';

const HOUR_MS = 3_600_000;

/** Makes the wall clocks of some servers wrong for a while, and then corrects them. */
export class ServerClocks {
  /** The largest error so far. Positive if a clock was ahead. */
  errorMs = 0;
  readonly #sim: Simulation;
  readonly #trueMs: () => number;
  #latestMs = 0;

  constructor(sim: Simulation, trueMs: () => number) {
    [this.#sim, this.#trueMs] = [sim, trueMs];
  }

  /** The latest time that any server's clock has shown. */
  latestMs(): number {
    const offsetMs = Math.max(...this.#sim.cluster.servers.map(({ clockOffsetMs }) => clockOffsetMs));
    return (this.#latestMs = Math.max(this.#latestMs, this.#trueMs() + offsetMs));
  }

  async step(random: Random, withinMs: number): Promise<void> {
    const { servers } = this.#sim.cluster;
    const sign = random.pick([1, 1, -1]);
    for (let left = random.pick([0, 0, 1, 2]); left > 0; left -= 1) {
      await this.#sim.sleep(random.between(0, withinMs / 3));
      // A job waits out an error of under an hour, which would take too long here.
      const ms = random.pick([random.between(1_000, 90_000), random.between(2, 9_000) * HOUR_MS]);
      this.errorMs = sign * Math.max(ms, Math.abs(this.errorMs));
      this.#set(random.pick([servers, [servers.find(({ isLeader }) => isLeader) ?? servers[0]!]]), sign * ms);
      await this.#sim.sleep(random.between(1, withinMs / 3));
      this.#set(servers, 0);
    }
  }

  #set(servers: Simulation['cluster']['servers'], offsetMs: number): void {
    this.latestMs();
    for (const server of servers) server.clockOffsetMs = offsetMs;
    this.#sim.log(`the clocks of servers ${servers.map(({ id }) => id).join(', ')} are ${offsetMs} ms ahead`);
  }
}
