// Tests `zkl schedules preview`.
import { expect, test } from 'vitest';
import { schedule } from '@zkl/client-sdk';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster } from '../../support/cluster.ts';
import { RARELY } from '../../support/stored-job.ts';
import { runInProcess } from '../transfer/transfer-site.ts';

/** No server listens there. */
const preview = (...words: string[]) => runInProcess('127.0.0.1:1', ['schedules', 'preview', ...words]);

test('shows the times in UTC and in the zone, without a cluster', async () => {
  const words = ['30 2 * * *', '--time-zone', 'Europe/Berlin', '--after', '2027-03-27T00:00:00Z', '--count', '2'];
  expect(await preview(...words)).toMatchObject({
    code: 0,
    stdout:
      '2027-03-27T01:30:00Z  Sat 2027-03-27 02:30:00 GMT+1\n2027-03-28T01:00:00Z  Sun 2027-03-28 03:00:00 GMT+2\n',
  });
  expect(JSON.parse((await preview(...words, '--json')).stdout)).toMatchObject({
    times: ['2027-03-27T01:30:00.000Z', '2027-03-28T01:00:00.000Z'],
  });
});

test('says if the times of the expression end', async () => {
  expect((await preview('0 0 0 1 1 * 2001')).stdout).toBe('It has no further times.\n');
  expect((await preview('0 0 0 1 1 * 2999')).stdout).toMatch(/^2999.*\nIt has no further times/);
});

test.each([
  [['0 0 30 2 *'], 'matches no date'],
  [['0 9 */1 * 1'], "'0 9 */1 * +1' to require both"],
  [['0', '3', 'a.txt', 'b.txt'], 'in quotes'],
  [['--count', '3'], 'takes one expression'],
  [['@daily', '--time-zone', 'Berlin'], 'Unknown time zone'],
  [['@daily', '--after', '09:30'], 'invalid time'],
  [['@daily', '--after', '2027-03-27'], 'Pass a date, a time and Z or an offset'],
  [['@daily', '--check'], '--check does not apply'],
])('refuses %j', async (words, message) => {
  const { code, stderr } = await preview(...words);
  expect([code, stderr]).toEqual([2, expect.stringContaining(message)]);
});

test('without an expression, it shows the job that is named preview', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 1);
  const run = (...words: string[]) => runInProcess(cluster.endpoints.join(), ['schedules', ...words]);
  const { code, stderr } = await run('preview');
  expect([code, stderr]).toEqual([1, expect.stringContaining('help schedules preview')]);
  for (const path of ['/schedules', '/own'])
    await schedule(cluster.client(), 'preview', { cron: RARELY, path }, () => undefined).ready;
  for (const words of [['preview'], ['preview', '--path', '/own'], ['--path', '/own', 'preview']]) {
    const { stdout } = await run(...words, '--json');
    expect(JSON.parse(stdout)).toMatchObject({ command: 'schedules', name: 'preview', cron: RARELY });
  }
  expect(await run('preview', '--check')).toMatchObject({ code: 0, stdout: '1 job, none with problems\n' });
  expect(await run('preview', '--path', '/none')).toMatchObject({ code: 1 });
});
