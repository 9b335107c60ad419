import { LinkProxy } from '../../../tests/robustness/network/link-proxy.ts';
import { Path } from '../../../tests/robustness/network/path.ts';
import { Random } from '../../../tests/robustness/workload/random.ts';
import type { Cleanup } from '../cleanup.ts';

const ONE_WAY_MS = 10;

/** A proxy with a round trip of 20 ms. */
export interface CountingLink {
  readonly port: number;
  /** The round trips that have followed one another since the previous call. */
  takeRoundTrips(): number;
}

/**
 * Counts the longest chain of packets in which each was sent after the previous one had arrived.
 * Unlike the elapsed time, that leaves out the start of a process and most of the machine's load.
 */
export async function openCountingLink(targetPort: number, cleanup: Cleanup): Promise<CountingLink> {
  let [legs, arrivesAtMs] = [0, 0];
  const pathOf = (direction: number): Path =>
    Object.assign(new Path(new Random(1)), {
      drawDelayMs(): number {
        const nowMs = performance.now();
        if (legs % 2 === direction && nowMs >= arrivesAtMs) [legs, arrivesAtMs] = [legs + 1, nowMs + ONE_WAY_MS];
        return ONE_WAY_MS;
      },
    });
  const proxy = await LinkProxy.open(pathOf(0), pathOf(1));
  proxy.target = targetPort;
  cleanup.defer(() => proxy.close());
  return {
    port: proxy.port,
    takeRoundTrips() {
      const roundTrips = Math.floor(legs / 2);
      [legs, arrivesAtMs] = [0, 0];
      return roundTrips;
    },
  };
}
