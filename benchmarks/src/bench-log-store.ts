import { randomBytes } from 'node:crypto';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDataFolder } from '@zkl/log-store';
import { inAlternatingRounds, medianRatio } from './alternating-rounds.ts';
import { median } from './latencies.ts';
import { Cleanup } from './cleanup.ts';

/** Options of `bench log-store`. */
export interface BenchLogStoreOptions {
  readonly batches: readonly number[];
  readonly rounds: number;
  /** The duration of one turn. */
  readonly seconds: number;
  readonly valueBytes: number;
}

type Append = () => Promise<unknown>;

/** Durable entries per second, of a store with default options and of a plain file, in turns. */
export async function benchLogStore(options: BenchLogStoreOptions, print: (line: string) => void): Promise<void> {
  const { rounds, seconds, valueBytes } = options;
  const row = (...cells: string[]): void => print(cells.map((cell) => cell.padStart(20)).join(''));
  print(`Node.js ${process.version}, entries of ${valueBytes} bytes per second, medians of ${rounds} rounds`);
  row('at a time', 'append', 'write + fdatasync', 'ratio');
  for (const batch of options.batches) {
    await using cleanup = new Cleanup();
    const entries = Array.from({ length: batch }, () => randomBytes(valueBytes));
    const sides = await openSides(cleanup, entries);
    const turn = async (append: Append): Promise<number> => batch * (await callsPerSecond(append, seconds));
    // Unmeasured rounds, in which Node.js compiles.
    await inAlternatingRounds(sides, 2, turn);
    const [own = [], bare = []] = await inAlternatingRounds(sides, rounds, turn);
    row(String(batch), median(own).toFixed(0), median(bare).toFixed(0), medianRatio(own, bare).toFixed(2));
  }
}

async function openSides(cleanup: Cleanup, entries: readonly Uint8Array[]): Promise<Append[]> {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-bench-'));
  cleanup.defer(() => rm(folder, { recursive: true }));
  const store = await openDataFolder(join(folder, 'log'), { clusterId: 'bench', serverId: 1 });
  cleanup.defer(() => store.close());
  await store.open();
  const file = await open(join(folder, 'bare'), 'a');
  cleanup.defer(() => file.close());
  const appendBare = async (): Promise<void> => {
    await file.write(Buffer.concat(entries));
    await file.datasync();
  };
  return [() => store.append(entries), appendBare];
}

async function callsPerSecond(append: Append, seconds: number): Promise<number> {
  const startedMs = performance.now();
  let calls = 0;
  for (; performance.now() - startedMs < seconds * 1_000; calls += 1) await append();
  return (calls * 1_000) / (performance.now() - startedMs);
}
