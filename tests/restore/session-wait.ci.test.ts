// A lock holder of the old cluster must have given up before the restored cluster grants its lock.
import { describe, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { Site } from './support.ts';

const SHORT_MS = 500;
const HOUR_MS = 3_600_000;

const limitOf = (maxSessionTimeoutMs: number) => ({ timing: { maxSessionTimeoutMs } });

describe.concurrent('the wait of a restore', () => {
  // Only one of the three timeouts is long in each row, so the others cannot cause the wait.
  it.for([
    { longest: 'a session in the backup', sessionMs: HOUR_MS, backupMs: SHORT_MS, optionsMs: SHORT_MS },
    { longest: 'the limit in the backup', sessionMs: 60_000, backupMs: HOUR_MS, optionsMs: SHORT_MS },
    { longest: 'the limit in the options', sessionMs: 60_000, backupMs: SHORT_MS, optionsMs: HOUR_MS },
  ])('is planned for $longest', async ({ sessionMs, backupMs, optionsMs }, { expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    await site.serve([1], limitOf(sessionMs));
    const session = await site.client().session({ timeoutMs: sessionMs });
    await site.kill();
    await site.serve([1], limitOf(backupMs));
    const file = await site.backup();
    await session.close();
    await site.wipe([1]);

    const abort = new AbortController();
    let plannedMs = 0;
    const onProgress = (line: string): void => {
      const seconds = /^Waiting (\d+) s/.exec(line)?.[1];
      if (seconds === undefined) return;
      plannedMs = 1_000 * Number(seconds);
      abort.abort(new Error('interrupted by the test'));
    };
    const restoring = site.restore(1, file, { ...limitOf(optionsMs), wait: true, signal: abort.signal, onProgress });
    await expect(restoring).rejects.toThrow('interrupted by the test');
    // The time for reading the backup counts towards the wait.
    expect(plannedMs).toBeGreaterThan(0.95 * HOUR_MS);
  });

  it('does not end before the longest timeout has passed', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const timeoutMs = 3_000;
    const site = await Site.of(cleanup, 1, limitOf(timeoutMs));
    await site.serve([1]);
    const file = await site.backup();
    await site.wipe([1]);
    const beganMs = performance.now();
    await site.restore(1, file, { ...limitOf(SHORT_MS), wait: true });
    expect(performance.now() - beganMs).toBeGreaterThanOrEqual(timeoutMs);
  });
});
