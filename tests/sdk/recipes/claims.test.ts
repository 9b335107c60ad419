import type { Client } from '@zkl/client-sdk';
import { claim } from '@zkl/client-sdk/recipes/claim';
import { onlyOne } from '@zkl/client-sdk/recipes/only-one';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { CronJob } from 'cron';
import { Cron } from 'croner';
import { scheduleJob } from 'node-schedule';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';

let cluster: TestCluster;
let clients: Client[];
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 3, timeoutMs: PATIENCE_MS });
  clients = [1, 2, 3].map(() => cluster.client());
});
afterAll(() => cluster[Symbol.asyncDispose]());

describe('claim()', () => {
  it('claim() succeeds for exactly one of several clients, and creates missing parents', async () => {
    const path = '/claims/a/b/c';
    const answers = await Promise.all(clients.map((client) => claim(client, path, { keepMs: 3_600_000, data: 'me' })));
    expect(answers.filter((isMine) => isMine)).toHaveLength(1);
    expect((await clients[0]!.get(path)).text()).toBe('me');
    expect(await claim(clients[0]!, path, { keepMs: 3_600_000 })).toBe(false);
  });

  it('a claim can be made again after its `keepMs` has passed', async () => {
    const path = '/claims/short';
    expect(await claim(clients[0]!, path, { keepMs: 1 })).toBe(true);
    await until(() => claim(clients[1]!, path, { keepMs: 3_600_000 }));
  });

  it('claim() returns true to the winner even if its first response was lost with the leader', async () => {
    const { id } = await cluster.leader();
    const [other] = cluster.servers.filter((server) => server.id !== id);
    const witness = cluster.client({ of: [other!.id], discover: false });
    await using claimant = cluster.client({ of: [id] });
    await claimant.exists('/');
    cluster.delay(id, 0, 600_000);
    const claiming = claim(claimant, '/claimed', { keepMs: 3_600_000 });
    await until(async () => (await witness.exists('/claimed', { consistency: 'local' })) !== undefined);
    await cluster.killLeader();
    cluster.delay(id, 0, 0);
    expect(await claim(witness, '/claimed', { keepMs: 3_600_000 })).toBe(false);
    expect(await claiming).toBe(true);
    await cluster.restart(id);
  });

  it.each([
    [undefined, 'has no keepMs'],
    [{ data: 'me' }, 'has no keepMs'],
    [{ keepMs: 0 }, 'Invalid keepMs: 0'],
    [{ keepMs: 1.5 }, 'Invalid keepMs: 1.5'],
    [{ keep: 5 }, 'claim has no option "keep"'],
  ])('claim() rejects the options %o', async (options, message) => {
    await expect(claim(clients[0]!, '/claims/bad', options as never)).rejects.toMatchObject({
      code: 'BAD_ARGUMENTS',
      message: expect.stringContaining(message) as string,
    });
  });
});

describe('onlyOne()', () => {
  it('an onlyOne() job runs once per scheduled time across three different schedulers', { tags: 'slow' }, async () => {
    const ran: string[] = [];
    const settled: unknown[] = [];
    const jobs = ['croner', 'cron', 'node-schedule'].map((name, index) => {
      const job = onlyOne(clients[index]!, 'report', { quietMs: 2_000 }, () => ran.push(name));
      return () => job().then((value) => void settled.push(value));
    });
    for (const round of [1, 2]) {
      const date = new Date(Math.ceil((Date.now() + 2_500) / 1_000) * 1_000);
      new Cron(date, jobs[0]);
      // With a Date, cron throws if its timer fires a millisecond early. A pattern has no such
      // race.
      const cronTime = `${date.getUTCSeconds()} ${date.getUTCMinutes()} * * * *`;
      const repeating = CronJob.from({ cronTime, utcOffset: 0, onTick: jobs[1]!, start: true });
      scheduleJob(date, jobs[2]!);
      await until(() => settled.length === 3 * round);
      await repeating.stop();
      expect(ran).toHaveLength(round);
    }
    expect(settled.filter((value) => value !== undefined)).toEqual([1, 2]);
  });

  it('an onlyOne() job runs again after `quietMs`, even if the last claim still exists', { tags: 'slow' }, async () => {
    await claim(clients[0]!, '/only-one/slow', { keepMs: 600_000 });
    const jobs = clients.map((client) => onlyOne(client, 'slow', { quietMs: 200 }, () => 'ran'));
    const all = (): Promise<unknown[]> => Promise.all(jobs.map((job) => job()));
    expect(await all()).toEqual([undefined, undefined, undefined]);
    let ran: unknown[] = [];
    await until(async () => (ran = (await all()).filter((value) => value !== undefined)).length > 0);
    expect(ran).toEqual(['ran']);
    await until(async () => (await jobs[0]!()) === 'ran');
  });

  it("an onlyOne() job receives its scheduler's arguments, and propagates its errors", async () => {
    const context = { name: 'a' };
    const job = onlyOne(
      clients[0]!,
      'fails',
      { quietMs: NEVER_MS, path: '/jobs' },
      function (this: object, by: number) {
        throw new Error(`${this === context} ${by}`);
      },
    );
    await expect(job.call(context, 7)).rejects.toThrow('true 7');
    expect(await clients[0]!.exists('/jobs/fails')).toBeDefined();
    expect(await job.call(context, 8)).toBeUndefined();
  });

  const work = (): void => undefined;
  it.each([
    ['a/b', { quietMs: 1 }, work, 'a name without a slash'],
    ['', { quietMs: 1 }, work, 'a name without a slash'],
    [7, { quietMs: 1 }, work, 'Invalid job name: 7'],
    ['a', {}, work, 'The job "a" has no quietMs'],
    ['a', { quietMs: 0 }, work, 'Invalid quietMs: 0'],
    ['a', { quietMs: 1, quiet: 2 }, work, 'onlyOne has no option "quiet"'],
    ['a', { quietMs: 1 }, undefined, 'Invalid function for the job "a": undefined'],
  ])('onlyOne() rejects invalid arguments before scheduling: %s, %o, %o', (name, options, fn, message) => {
    expect(() => onlyOne(clients[0]!, name as string, options as { quietMs: number }, fn!)).toThrow(message);
  });
});
