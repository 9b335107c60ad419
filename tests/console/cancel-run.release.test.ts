// Cancels runs on three server processes, from `zkl` and from the console.
import { once } from 'node:events';
import * as sdk from '@zkl/client-sdk';
import type { ScheduledRun } from '@zkl/client-sdk';
import { describe, expect, it, vi } from 'vitest';
import { fileWith, POLICY, tokenOf } from '../auth/support.ts';
import { zkl } from '../cli/run-zkl.ts';
import { Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { RARELY } from '../support/stored-job.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { expectAccessible, hasChromium, screenshot, signIn, useChromium } from './harness.ts';

describe.skipIf(!hasChromium)('the run of a job', () => {
  const open = useChromium();

  it('is cancelled with the grant write, and not repeated', { timeout: 600_000 }, async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, 3);
    const policy = ['--auth-policy-file', await fileWith(cleanup, POLICY)];
    await cluster.serve(cluster.ids, ...policy, '--peer-secret', 'the secret of this cluster', '--console', 'on');
    const { endpoints } = cluster;
    const connect = (name: string) => {
      const options = { name, logger: false, timeoutMs: PATIENCE_MS, drainTimeoutMs: 100 } as const;
      return cleanup.use(sdk.createClient({ endpoints, credentials: { token: tokenOf('ops') }, ...options }));
    };
    const admin = connect('admin');
    const jobs = new sdk.Schedules(admin);
    const work = vi.fn<(run: ScheduledRun) => Promise<unknown>>(({ signal }) => once(signal, 'abort'));
    const start = async (name: string) => {
      const job = sdk.schedule(connect(name), 'job', { cron: RARELY, retryDelayMs: 0 }, work);
      await job.ready;
      return job;
    };
    const untilCalls = (count: number) => until(`${count} calls`, () => work.mock.calls.length >= count);
    const latest = async () => (await jobs.get('job')).runs[0]!;
    const cancel = (caller: string) =>
      zkl(['schedules', 'cancel', 'job', '--endpoints', endpoints.join()], {
        environment: { ZKL_TOKEN: tokenOf(caller) },
      });
    const consoleOf = async (caller: string) => {
      const page = await open(`http://${endpoints[0]}`, '#/schedules');
      await signIn(page, tokenOf(caller));
      await page.getByRole('link', { name: 'job', exact: true }).click();
      await page.getByRole('row', { name: /running/ }).waitFor();
      return page;
    };

    await start('first');
    await jobs.runNow('job');
    await untilCalls(1);
    expect(await (await consoleOf('reader')).getByRole('main').getByRole('button').count()).toBe(0);
    const page = await consoleOf('ops');
    const [dialog, button] = [page.getByRole('dialog'), { name: 'Cancel run' }];
    await page.getByRole('button', button).click();
    await screenshot(page, 'job-cancel');
    await expectAccessible(page);

    expect((await cancel('reader')).stderr).toContain('NO_AUTH');
    expect(await latest()).toMatchObject({ outcome: 'running', isCancelled: false });
    expect(await cancel('ops')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^cancelled/) as unknown });
    expect(work.mock.calls[0]![0].signal.reason).toMatchObject({ code: 'CANCELLED' });

    // The dialog is still open, and spares a run for another time.
    await jobs.runNow('job');
    await untilCalls(2);
    await dialog.getByRole('button', button).click();
    await dialog.getByText('Nothing was cancelled').waitFor();
    await dialog.getByRole('button', { name: 'Close' }).click();
    await page
      .getByRole('row', { name: /running/ })
      .first()
      .waitFor();
    await until(async () => (await page.getByRole('row', { name: /UTC/ }).count()) === 2);
    await page.getByRole('button', button).click();
    await dialog.getByRole('button', button).click();
    await dialog.waitFor({ state: 'detached' });
    expect(await latest()).toMatchObject({ outcome: 'failed', isCancelled: true });
    await page.getByRole('button', button).waitFor({ state: 'detached' });
    await screenshot(page, 'job-cancelled');

    // That time is repeated. Another instance takes over when the first one loses its lock.
    const end = new AbortController();
    cleanup.add(() => end.abort());
    work.mockImplementationOnce(() => once(end.signal, 'abort'));
    const { scheduledAt } = await latest();
    expect(await jobs.retry('job')).toEqual(scheduledAt);
    await untilCalls(3);
    await start('second');
    await expect(jobs.cancel('job', { timeoutMs: 3_000 })).rejects.toThrow('ignores its signal');
    await cluster.stop([await cluster.untilLeader()], 'SIGKILL');
    const { children } = await admin.listChildren('/schedules/job/runners');
    await admin.delete(`/schedules/job/runners/${children[0]!.name}`);
    await until(async () => (await latest()).outcome === 'failed');
    expect(await latest()).toMatchObject({ scheduledAt, isCancelled: true, isRetry: true, attempts: 1 });
    expect(work).toHaveBeenCalledTimes(3);
    await page.close();
  });
});
