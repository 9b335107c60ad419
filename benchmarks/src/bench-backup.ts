import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { createClient, type Client } from '@zkl/client-sdk';
import { SERVER_NODE_FLAGS } from '@zkl/server/internal/launch';
import { buildProgram } from '../../tests/build/build-program.js';
import { withCluster } from './bench-cluster.js';
import { Latencies } from './latencies.js';

/** Options of `bench backup`. */
export interface BenchBackupOptions {
  readonly znodes: number;
  readonly rate: number;
  readonly valueBytes: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly fresh: boolean;
}

type Print = (line: string) => void;

const FOLDERS = 1_000;
const IN_FLIGHT_MAX = 4_000;
const pathOf = (index: number): string => `/f${index % FOLDERS}/n${index}`;
const secondsSince = (startedMs: number): string => `${((performance.now() - startedMs) / 1_000).toFixed(1)} s`;
const runNode = (args: readonly string[]) => promisify(execFile)(process.execPath, args);

/** What a backup costs a cluster of three, and how long its restore takes. It needs Linux. */
export async function benchBackup(options: BenchBackupOptions, print: Print): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-bench-'));
  const file = join(folder, 'bench.zklb');
  const [cli, server] = [await buildProgram('@zkl/cli', 'zkl'), await buildProgram('@zkl/server', 'zkl-server')];
  try {
    const save = [cli.program, '--json', 'backup', 'save', file, ...(options.fresh ? ['--fresh'] : [])];
    await withCluster({ servers: 3 }, (cluster) => measureSaves(cluster, save, options, print));
    const startedMs = performance.now();
    await runNode([cli.program, 'backup', 'verify', file]);
    print(`verify: ${secondsSince(startedMs)}`);
    await measureRestore(server.program, file, join(folder, 'data'), print);
  } finally {
    await Promise.all([cli.remove(), server.remove(), rm(folder, { recursive: true })]);
  }
}

async function measureSaves(
  cluster: ProcessCluster,
  save: readonly string[],
  options: BenchBackupOptions,
  print: Print,
): Promise<void> {
  await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await fillTree(client, options);
  await writeDuring(client, options, sleep(options.seconds * 500));
  print(`${options.znodes} znodes of ${options.valueBytes} bytes, ${options.rate} writes/s asked for`);
  for (let round = 0; round < options.rounds; round++) {
    const before = await writeDuring(client, options, sleep(options.seconds * 1_000));
    using memory = watchMemory(cluster);
    const startedMs = performance.now();
    const saving = runNode([...save, '--endpoints', cluster.endpoints.join(',')]);
    const during = await writeDuring(client, options, saving);
    const { serverId, bytes } = JSON.parse((await saving).stdout) as { serverId: number; bytes: number };
    const ratio = (during.p99Ms / before.p99Ms).toFixed(2);
    print(
      `save: ${secondsSince(startedMs)}, ${(bytes / 1e6).toFixed(0)} MB, at ${during.rate.toFixed(0)} writes/s; ` +
        `p99 ${before.p99Ms.toFixed(1)} ms before, ${during.p99Ms.toFixed(1)} ms during (x ${ratio}); ` +
        `server ${serverId} grew by ${(memory.grownBytes(serverId) / 1e6).toFixed(0)} MB`,
    );
  }
}

/** Creates this many znodes, spread over 1,000 parents. */
export async function fillTree(
  client: Client,
  { znodes, valueBytes }: Pick<BenchBackupOptions, 'znodes' | 'valueBytes'>,
): Promise<void> {
  const value = new Uint8Array(valueBytes);
  await Promise.all(Array.from({ length: FOLDERS }, (_, index) => client.create(`/f${index}`, '')));
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < znodes) await client.create(pathOf(next++), value);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT_MAX / 2 }, work));
}

/** Writes at a fixed rate. A write's time counts from when it was due, so stalls count in full. */
async function writeDuring(client: Client, { rate, znodes, valueBytes }: BenchBackupOptions, work: Promise<unknown>) {
  const value = new Uint8Array(valueBytes);
  const latencies = new Latencies();
  const startedMs = performance.now();
  const dueMsOf = (index: number): number => startedMs + (index * 1_000) / rate;
  let sent = 0;
  let failure: Error | undefined;
  const timer = setInterval(() => {
    for (const nowMs = performance.now(); dueMsOf(sent) <= nowMs && sent - latencies.count < IN_FLIGHT_MAX;) {
      const dueMs = dueMsOf(sent++);
      client.set(pathOf(Math.floor(Math.random() * znodes)), value).then(
        () => latencies.add(performance.now() - dueMs),
        (error: unknown) => (failure = error as Error),
      );
    }
  }, 1);
  await work.finally(() => clearInterval(timer));
  // It is answered after all before it.
  await client.set(pathOf(0), value);
  if (failure !== undefined) throw failure;
  return { p99Ms: latencies.percentiles(0.99)[0]!, rate: (sent * 1_000) / (performance.now() - startedMs) };
}

/** How far the resident memory of each server rises from now on. */
function watchMemory({ members }: ProcessCluster) {
  const samples = new Map(members.map(({ id }) => [id, [] as number[]]));
  const look = (): void => {
    for (const { id, pid } of members) {
      samples.get(id)!.push(1024 * Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]));
    }
  };
  look();
  const timer = setInterval(look, 50);
  return {
    grownBytes: (id: number): number => Math.max(...samples.get(id)!) - samples.get(id)![0]!,
    [Symbol.dispose]: () => clearInterval(timer),
  };
}

async function measureRestore(program: string, file: string, dataFolder: string, print: Print): Promise<void> {
  const flags = ['--data-folder', dataFolder, '--port', '0'];
  const startedMs = performance.now();
  await runNode([program, 'restore', file, '--copy', '--no-wait', ...flags]);
  const restored = secondsSince(startedMs);
  const server = spawn(process.execPath, [...SERVER_NODE_FLAGS, program, ...flags], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(server, 'exit');
  try {
    for await (const line of createInterface({ input: server.stdout })) {
      if (!line.includes('"event":"serving"')) continue;
      return print(`restore: ${restored}; until one server serves: ${secondsSince(startedMs)}`);
    }
    throw new Error('the restored server has ended before it served');
  } finally {
    server.kill('SIGKILL');
    await ended;
  }
}
