import { setTimeout as delay } from 'node:timers/promises';
import { inAlternatingRounds } from '../alternating-rounds.ts';
import { median } from '../latencies.ts';
import { INSTANCES, PERMITS, type Contestant } from './contestant.ts';
import { runLockLoad } from './lock-load.ts';

const CALLERS = 20 * INSTANCES;
const LOADS = [
  { title: '1 caller', callers: 1, holdMs: 0 },
  { title: `${CALLERS} callers`, callers: CALLERS, holdMs: 0 },
  { title: `${CALLERS} callers that hold for 20 ms`, callers: CALLERS, holdMs: 20 },
];

/** The lines of a Markdown table of the permits that are acquired and released per second. */
export async function permitTable(
  contestants: readonly Contestant[],
  { rounds, seconds, warmupSeconds }: Readonly<Record<'rounds' | 'seconds' | 'warmupSeconds', number>>,
): Promise<string[]> {
  const sides = contestants.filter(({ openSemaphore }) => openSemaphore !== undefined);
  const opened = await Promise.all(sides.map(({ openSemaphore }) => openSemaphore!()));
  const rows = sides.map(({ name }) => [name.replace('redlock', 'redis-semaphore')]);
  for (const load of LOADS) {
    const measure = (turns: number, forSeconds: number) =>
      inAlternatingRounds(opened, turns, (acquire) => {
        const withLock: Contestant['withLock'] = async (_, work, caller) => {
          const held = await acquire(caller % INSTANCES);
          work();
          if (load.holdMs > 0) await delay(load.holdMs);
          await held.release();
        };
        return runLockLoad({ withLock }, load, forSeconds * 1_000);
      });
    await measure(1, warmupSeconds / 2);
    for (const [index, figures] of (await measure(rounds, seconds)).entries()) {
      const [rate, waitMs] = (['perSecond', 'longestWaitMs'] as const).map((figure) =>
        Math.round(median(figures.map((round) => round[figure]))).toLocaleString('en'),
      );
      rows[index]!.push(`${rate} (${waitMs} ms)`);
    }
  }
  const head = [
    [`${PERMITS} permits, ${INSTANCES} clients`, ...LOADS.map(({ title }) => title)],
    ['---', ...LOADS.map(() => '---:')],
  ];
  return [...head, ...rows].map((cells) => `| ${cells.join(' | ')} |`);
}
