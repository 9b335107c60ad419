import type { WriteLoad } from '../write-load.js';

/** How many turns each side has, and how long one is. */
export interface TurnOptions {
  readonly rounds: number;
  readonly seconds: number;
}

/** One of the things that are compared. */
export interface Side {
  readonly name: string;
  readonly load: WriteLoad;
  /** The processor time so far of whoever pays for the difference. */
  readonly cpuMs: () => Promise<number>;
}

export const LOAD = { clients: 1, inFlight: 256, valueBytes: 256, znodes: 1_000 };

export function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[values.length >> 1] ?? Number.NaN;
}

/**
 * Lets the sides write in turns, and prints each beside the first one of the same round. Resolves
 * with the processor time of each for a write, in microseconds.
 */
export async function compareInTurns(
  sides: readonly Side[],
  { rounds, seconds }: TurnOptions,
  print: (line: string) => void,
): Promise<number[]> {
  const tallies = sides.map((side) => ({ ...side, rates: [] as number[], writes: 0, usedMs: 0 }));
  // The rounds below 0 warm up.
  for (let round = -Math.ceil(rounds / 8); round < rounds; round++) {
    const shuffled = tallies.map((tally) => ({ tally, key: Math.random() })).sort((a, b) => a.key - b.key);
    for (const { tally } of shuffled) {
      const beforeMs = await tally.cpuMs();
      const { latencies, elapsedMs } = await tally.load.run(seconds * 1_000);
      if (round < 0) continue;
      tally.usedMs += (await tally.cpuMs()) - beforeMs;
      tally.writes += latencies.count;
      tally.rates.push((latencies.count / elapsedMs) * 1_000);
    }
  }
  const row = (name: string, rate: string, cpu: string, change: string): void =>
    print(`${name.padEnd(32)}${rate.padStart(10)}${cpu.padStart(14)}   ${change}`);
  row('', 'writes/s', 'CPU µs/write', 'writes beside the first: median (95 % interval)');
  return tallies.map(({ name, rates, writes, usedMs }, at) => {
    const changes = rates.map((rate, round) => (rate / tallies[0]!.rates[round]! - 1) * 100);
    const cpuUs = (usedMs / writes) * 1_000;
    row(name, median(rates).toFixed(0), cpuUs.toFixed(2), at === 0 ? '' : withInterval(changes));
    return cpuUs;
  });
}

/** Of n values, the true median lies within √n ranks of the middle in about 95 % of all runs. */
function withInterval(values: readonly number[]): string {
  const sorted = [...values].sort((a, b) => a - b).map((value) => value.toFixed(1));
  const rank = Math.max(0, Math.floor(values.length / 2 - Math.sqrt(values.length)));
  return `${median(values).toFixed(1)} % (${sorted[rank]} to ${sorted.at(-1 - rank)})`;
}
