import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { SERVER_NODE_FLAGS } from '@zkl/server/internal/command-line';
import * as files from '../../packages/zookeeper/src/testing/test-snapshots-and-logs.ts';
import { buildProgram } from '../../tests/build/build-program.ts';
import { freePort } from '../../tests/support/ports.ts';

/** Options of `bench import`. */
export interface BenchImportOptions {
  readonly znodes: number;
  readonly parents: number;
  readonly transactions: number;
  readonly valueBytes: number;
}

const USAGE_PREFIX = 'usage ';
/** A module that makes the process print its CPU time in seconds and its peak RSS in MB. */
const PRINT_USAGE = `data:text/javascript,process.on('exit', () => {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  const figures = [(userCPUTime + systemCPUTime) / 1e6, maxRSS * 1024 / 1e6];
  console.log('${USAGE_PREFIX}' + figures.join(' '));
})`;

/** Measures `zkl-server import --keep-sessions` of a generated tree, and the first start. */
export async function benchImport(options: BenchImportOptions, print: (line: string) => void): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'zkl-bench-'));
  const server = await buildProgram('@zkl/server', 'zkl-server');
  try {
    const source = await writeImportSource(join(directory, 'zookeeper'), options);
    const flags = ['--data-dir', join(directory, 'zkl'), '--port', String(await freePort()), '--zookeeper-enabled'];
    const startedMs = performance.now();
    const since = (): string => `${((performance.now() - startedMs) / 1_000).toFixed(1)} s`;
    const args = ['--import', PRINT_USAGE, server.program, 'import', source, '--keep-sessions', ...flags];
    const usage = await runUntil(args, USAGE_PREFIX);
    const [cpuSeconds, peakMb] = usage.slice(USAGE_PREFIX.length).split(' ').map(Number) as [number, number];
    print(`${options.znodes} znodes of ${options.valueBytes} bytes, and ${options.transactions} transactions:`);
    print(`import                   ${since()}, ${cpuSeconds.toFixed(1)} s of CPU, peak RSS ${peakMb.toFixed(0)} MB`);
    await runUntil([server.program, ...flags, '--initial-cluster-state', 'existing'], '"event":"serving"');
    print(`until one server serves  ${since()}`);
  } finally {
    await server.remove();
    await rm(directory, { recursive: true, force: true });
  }
}

/** Writes a snapshot, and a log that sets znodes all over the tree. */
export function writeImportSource(directory: string, options: BenchImportOptions): Promise<string> {
  const { znodes, parents, transactions, valueBytes } = options;
  const data = Buffer.alloc(valueBytes, 'x');
  const last = files.zxid(1, znodes);
  // ZooKeeper writes children in the order of a hash table, so the names must not be sorted.
  const pathOf = (at: number): string =>
    `/bench/parent-${Math.floor((at * parents) / znodes)}/node-${Math.imul(at, 0x9e3779b1) >>> 0}`;
  function* tree(): Generator<files.TestZnode> {
    yield* ['', '/zookeeper', '/bench'].map((path) => ({ path }));
    for (let at = 0; at < parents; at++) yield { path: `/bench/parent-${at}` };
    for (let at = 0; at < znodes; at++) yield { path: pathOf(at), data, mzxid: files.zxid(1, at + 1) };
  }
  function* log(): Generator<files.TestTransaction> {
    for (let at = 0; at < transactions; at++) {
      const set = files.txn.setData(pathOf((at * 7_919) % znodes), data, 1);
      yield { ...set, zxid: files.zxid(1, last.counter + 1 + at), digest: last };
    }
  }
  return files.writeDataDir(directory, {
    [files.fileName('snapshot', last)]: files.encodeSnapshot({ znodes: tree(), digestZxid: last }),
    [files.fileName('log', files.zxid(1, last.counter + 1))]: files.encodeLog(log()),
  });
}

/** Runs Node.js until it prints a line that contains `text`, and returns that line. */
async function runUntil(args: readonly string[], text: string): Promise<string> {
  const child = spawn(process.execPath, [...SERVER_NODE_FLAGS, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  try {
    for await (const line of createInterface({ input: child.stdout })) if (line.includes(text)) return line;
    throw new Error(`zkl-server exited before it printed ${text}`);
  } finally {
    child.kill('SIGKILL');
    await exited;
  }
}
