import { fork, type ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import type { InstanceReport } from './bin/job-instance.js';

const INSTANCES = 3;
const ROUNDS = 3;
const PERIOD_MS = 30_000;

/** The starts for one scheduled time. */
export interface Burst {
  /** By instance. */
  readonly counts: number[];
  lastDelayMs: number;
}

/** Runs jobs that are all due together, on instances that start one after another. */
export async function measureBursts(
  endpoints: readonly string[],
  count: number,
): Promise<{ readonly bursts: Burst[]; readonly expiredSessions: number }> {
  const program = fileURLToPath(await freshProgram('benchmarks/src/bin/job-instance.ts'));
  const path = `/burst-${count}`;
  const bursts = new Map<number, Burst>();
  const children: ChildProcess[] = [];
  await using client = createClient({ endpoints });
  const sessionsOf = async (): Promise<bigint[]> =>
    (await client.listChildren(`${path}/job-0/instances`, { withStat: true })).children.map(
      ({ stat }) => stat!.ephemeralOwner,
    );
  const sessions = new Set<bigint>();
  try {
    for (let index = 0; index < INSTANCES; index += 1) {
      const args = [endpoints.join(), path, String(count), `*/${PERIOD_MS / 1_000} * * * * *`];
      const child = fork(program, args, { execArgv: [] });
      children.push(child);
      await new Promise<void>((resolve, reject) => {
        child.once('exit', (code) => reject(new Error(`An instance has exited with ${code}`)));
        child.on('message', (report: InstanceReport) => {
          if (report.kind === 'ready') return resolve();
          const burst = bursts.get(report.scheduledAt) ?? { counts: Array<number>(INSTANCES).fill(0), lastDelayMs: 0 };
          burst.counts[index]! += 1;
          burst.lastDelayMs = Math.max(burst.lastDelayMs, report.delayMs);
          bursts.set(report.scheduledAt, burst);
        });
      });
      for (const session of await sessionsOf()) sessions.add(session);
    }
    // The first time that counts leaves the instances a few seconds to settle.
    const firstMs = Math.ceil((Date.now() + 10_000) / PERIOD_MS) * PERIOD_MS;
    await sleep(firstMs + ROUNDS * PERIOD_MS - 1_000 - Date.now());
    for (const session of await sessionsOf()) sessions.delete(session);
    return {
      bursts: [...bursts].flatMap(([ms, burst]) => (ms < firstMs ? [] : [burst])),
      expiredSessions: sessions.size,
    };
  } finally {
    for (const child of children) child.kill('SIGKILL');
  }
}
