import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildFile } from '../build/build-program.ts';
import { until } from '../support/until.ts';
import type { ProcessCluster } from '../support/process-cluster.ts';
import { leaderOf, startAs, type ServerProgram } from './release-servers.ts';

/**
 * An interval, from `beginMs` to `endMs`, during which a process was certain that it held the lock.
 */
export interface Held {
  readonly token: bigint;
  readonly pid: number;
  readonly beginMs: number;
  readonly endMs: number;
}

/** Returns the violations: overlapping holders, and fencing tokens that did not increase. */
export function faultsOf(all: readonly Held[]): readonly string[] {
  const faults: string[] = [];
  const inOrder = [...all].sort((a, b) => a.beginMs - b.beginMs);
  let last: Held | undefined;
  for (const held of inOrder) {
    if (last !== undefined && held.beginMs < last.endMs)
      faults.push(`${held.token} is held from ${held.beginMs}, and ${last.token} until ${last.endMs}`);
    if (last !== undefined && held.token <= last.token) faults.push(`${held.token} comes after ${last.token}`);
    if (last === undefined || held.endMs > last.endMs) last = held;
  }
  return faults;
}

/** Parses the lock intervals from a log whose writers may have been killed at any moment. */
export function heldOf(log: string): readonly Held[] {
  const all = new Map<string, Held>();
  for (const line of log.split('\n')) {
    const [what, pid, token, ms] = line.split(' ');
    if (ms === undefined) continue;
    const known = all.get(`${pid} ${token}`);
    const beginMs = what === 'begin' ? Number(ms) : known!.beginMs;
    all.set(`${pid} ${token}`, { token: BigInt(token!), pid: Number(pid), beginMs, endMs: Number(ms) });
  }
  return [...all.values()];
}

/** The programs that use locks, built from the sources. */
export class LockPrograms implements AsyncDisposable {
  readonly worker: string;
  /** The path of this release's SDK, bundled as a module. */
  readonly sdk: string;
  readonly folder: string;

  private constructor(folder: string) {
    this.folder = folder;
    this.worker = join(folder, 'lock-worker.js');
    this.sdk = join(folder, 'this-sdk.js');
  }

  static async build(): Promise<LockPrograms> {
    const here = dirname(fileURLToPath(import.meta.url));
    // Build inside the SDK's package, so that the bundles find its dependencies.
    const cache = join(here, '../../packages/client-sdk/node_modules/.cache');
    await mkdir(cache, { recursive: true });
    const programs = new LockPrograms(await mkdtemp(join(cache, 'locks-')));
    for (const name of ['lock-worker', 'this-sdk']) await buildFile(join(here, `${name}.ts`), programs.folder);
    return programs;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** The options of a lock trial. */
export interface LockTrialOptions {
  readonly cluster: ProcessCluster;
  /** The program with which a killed server is restarted. */
  readonly server: ServerProgram;
  readonly programs: LockPrograms;
  /** The paths of the SDK bundles. One contending process is started for each. */
  readonly sdks: readonly string[];
  readonly isFaulty?: boolean;
  /** The number of lock acquisitions to wait for before and after each kill. */
  readonly holdingsAfter: number;
  /** The number of rounds, each of which kills the leader and then the lock holder. */
  readonly kills: number;
}

/** Programs of several releases contend for one lock, while leaders and holders are killed. */
export async function contend(options: LockTrialOptions): Promise<readonly Held[]> {
  const { cluster, server, programs, sdks, isFaulty = false, holdingsAfter, kills } = options;
  const log = join(programs.folder, `log-${isFaulty}`);
  await writeFile(log, '');
  const held = async (): Promise<readonly Held[]> => heldOf(await readFile(log, 'utf8'));
  const begin = (sdk: string): ChildProcess => {
    const words = [sdk, cluster.endpoints.join(), '/contended', log, '4', ...(isFaulty ? ['faulty'] : [])];
    return fork(programs.worker, words, { execArgv: [] });
  };
  const workers = sdks.map(begin);
  const end = async (worker: ChildProcess): Promise<void> => {
    const gone = once(worker, 'exit');
    worker.kill('SIGKILL');
    await gone;
  };
  /** Waits until the lock has been acquired `more` further times, by any process. */
  const untilHeld = async (more: number): Promise<void> => {
    const before = (await held()).length;
    await until(`the lock to change hands ${more} times`, async () => (await held()).length >= before + more);
  };
  try {
    for (let kill = 0; kill < kills; kill += 1) {
      await untilHeld(holdingsAfter);
      const leader = await leaderOf(cluster);
      await cluster.stop([leader], 'SIGKILL');
      await untilHeld(holdingsAfter);
      await startAs(cluster, leader, server);
      const holder = (await held()).at(-1)!.pid;
      const slot = workers.findIndex(({ pid }) => pid === holder);
      await end(workers[slot]!);
      workers[slot] = begin(sdks[slot]!);
    }
    await untilHeld(holdingsAfter);
  } finally {
    await Promise.all(workers.map(end));
  }
  return held();
}
