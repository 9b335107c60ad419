import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';
import { createClient, isZklError } from '@zkl/client-sdk';
import { readDataFacts } from '@zkl/client-sdk/internal/facts';
import { PROBLEMS } from '@zkl/console/internal/problems';
import { expect, it, vi } from 'vitest';
import { WatchLag } from '../../packages/server/src/metrics/watch-lag.ts';
import { PeerQueries } from '../../packages/server/src/peer/peer-queries.ts';
import { fileWith, POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { zkl } from '../cli/run-zkl.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { planCluster, startCluster, startServer } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { storeJob } from '../support/stored-job.ts';
import { until } from '../support/until.ts';
import { scrape } from './support.ts';

/** A server with a policy and the problem ZklClientLimited, whose remedy has a command. */
async function startWithProblem(cleanup: Cleanup) {
  const guarded = await startGuarded(cleanup, { limits: { watchesMax: 10 } });
  const client = cleanup.use(createClient({ endpoints: [guarded.baseUrl], credentials: { token: tokenOf('ops') } }));
  for (let at = 0; at < 20; at++) {
    const events = client.watch(`/watched-${at}`)[Symbol.asyncIterator]();
    events.next().catch(() => undefined);
  }
  await until('a refusal', () => guarded.events('client_limited').length > 0);
  return guarded;
}

it('shows paths only with `read`, and counts only with `observe`', async () => {
  await using cleanup = new Cleanup();
  const policy = POLICY.replace('cluster:\n', 'cluster:\n  - { to: app, allow: [observe] }\n');
  const { baseUrl } = await startGuarded(cleanup, {}, policy);
  const as = (name: string) =>
    cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf(name) } }));
  for (const path of ['/top/app', '/top/apple']) {
    await storeJob(as('ops'), `${path}/job`);
    await as('ops').setQuota(path, { countHard: 2 });
  }
  const seenBy = (name: string) => readDataFacts(as(name), 10_000, {});

  const own = { unhealthyJobs: [{ path: '/top/app/job' }], fullQuotas: [{ path: '/top/app' }] };
  expect(await seenBy('app')).toMatchObject({ ...own, unhealthyJobCount: 2, isPartial: true });
  expect(await seenBy('reader')).toBe('the request failed with NO_AUTH');
  const token = await fileWith(cleanup, tokenOf('monitor'));
  const { code, stdout } = await zkl(['status', '--check', '--endpoints', baseUrl, '--token-file', token]);
  expect([code, stdout.includes('/top')]).toEqual([1, false]);
  expect(stdout).toContain('2 scheduled jobs have a problem');
  expect(stdout).toContain('not checked (this caller may not read all paths): ZklQuotaFull, ZklDeadlock');
});

it('`members` keeps problems off its standard output, and asks for them only with `observe`', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl, log } = await startWithProblem(cleanup);
  const membersAs = async (name: string) =>
    zkl(['members', '--endpoints', baseUrl, '--token-file', await fileWith(cleanup, tokenOf(name))]);
  const [reader, ops] = await Promise.all([membersAs('reader'), membersAs('ops')]);
  expect(reader).toMatchObject({ code: 0, stderr: '' });
  expect.soft(log.filter((line) => JSON.stringify(line).includes('NO_AUTH'))).toEqual([]);
  expect(ops).toMatchObject({
    code: 0,
    stdout: reader.stdout,
    stderr: expect.stringContaining('ZklClientLimited') as unknown,
  });
});

it('`status` keeps problems out of a pipe, unless it has --check', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3);
  await cluster.serve([1, 2], { initialClusterState: 'always' });
  const status = ['status', '--endpoints', cluster.endpoints.join(',')];
  const [plain, check] = await Promise.all([zkl(status), zkl([...status, '--check'])]);
  const linesWith = (text: string | RegExp) => plain.stdout.split('\n').filter((line) => line.match(text));
  expect(linesWith(/^server /)).toEqual([expect.stringContaining('2 of 3 servers are serving')]);
  expect(linesWith(cluster.endpoints[2]!)).toEqual([expect.stringContaining('no answer')]);
  expect(linesWith(/./).at(-1)).toContain('the digests of all 2 servers are equal');
  expect([plain.code, plain.stderr]).toEqual([0, expect.stringContaining('ZklServerAway')]);
  expect([check.stdout, check.stderr]).toEqual([expect.stringContaining('ZklServerAway'), '']);
});

it('a remedy names the cluster and the credentials that the flags named', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startWithProblem(cleanup);
  const flags = ['--endpoints', baseUrl, '--token-file', await fileWith(cleanup, tokenOf('ops'))];
  await zkl(['delete', '-R', '/top', ...flags]);
  const [status, history, shell] = await Promise.all([
    zkl(['status', ...flags]),
    zkl(['history', '/top', ...flags]),
    zkl(flags, { stdin: 'status\n' }),
  ]);
  expect(status.stderr).toContain(`\`zkl clients ${flags.join(' ')}\``);
  expect(history.stderr).toContain(` ${flags.join(' ')}\` lists the last changes`);
  expect(shell.stderr).toContain('`zkl clients`');
});

it('a server at its limit on connections is not taken for a cluster without a leader', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup, { limits: { connectionsMax: 20 } });
  const read = () => cleanup.use(createClient({ endpoints: [baseUrl], timeoutMs: 2_000, logger: false })).get('/');
  const isRefused = (error: unknown): boolean => isZklError(error, 'TOO_MANY_CONNECTIONS');
  await until('the limit', () => read().then(() => false, isRefused));
  const status = ['status', '--check', '--endpoints', baseUrl];
  const [text, json] = await Promise.all([zkl(status), zkl([...status, '--json'])]);
  expect([text.code, json.code]).toEqual([1, 1]);
  expect(text.stdout).toContain('the leader is unknown');
  expect(text.stdout).not.toMatch(/no leader|restore/);
  expect(json.json().slice(0, 2)).toMatchObject([{ serving: false }, { problems: [{ name: 'ZklClientLimited' }] }]);
});

it('a remedy names the cluster of a variable, except in the lines that scripts read', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startWithProblem(cleanup);
  const environment = { ZKL_ENDPOINTS: baseUrl, ZKL_TOKEN: tokenOf('ops') };
  await zkl(['put', '/a', '1'], { environment });
  const [plain, check, json] = await Promise.all([
    zkl(['status'], { environment }),
    zkl(['status', '--check'], { environment }),
    zkl(['status', '--check', '--json'], { environment }),
  ]);
  for (const { stderr } of [plain, check]) expect(stderr).toContain(` --endpoints ${baseUrl}\``);
  for (const { stdout } of [check, json]) expect(stdout).toMatch(/`zkl clients`/);
  expect(JSON.stringify([plain, check, json])).not.toContain(tokenOf('ops'));
});

it('fails without a server whatever is ignored, and rejects an unknown name', async () => {
  const status = ['status', '--endpoints', `127.0.0.1:${await freePort()}`];
  const [check, wait, unknown] = await Promise.all([
    zkl([...status, '--check', '--ignore', 'ZklNoLeader,ZklServerAway', '--json']),
    zkl([...status, '--wait', '--timeout', '500']),
    zkl([...status, '--check', '--ignore', 'ZklNoLeader,toString']),
  ]);
  expect([check.code, wait.code, unknown.code]).toEqual([1, 1, 2]);
  expect(check.json()[1]).toMatchObject({ ignored: ['ZklNoLeader'], notChecked: [{ reason: 'no server responds' }] });
  expect(wait.stderr).toContain('after 500 ms, still waiting for');
  expect(unknown.stderr).toContain('no problem named "toString"');
});

it.each([
  ['always', true],
  ['unanimous', false],
  ['auto', false],
] as const)('with initialClusterState %s, ZklMayBootstrap is reported: %s', async (initialClusterState, isReported) => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 1, { initialClusterState });
  await cluster.serve([1]);
  const { stdout } = await zkl(['status', '--check', '--endpoints', cluster.endpoints.join(',')]);
  expect(stdout.includes('ZklMayBootstrap')).toBe(isReported);
});

it('`--check` finds a full disk that is too slow for the first overview', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup);
  const full = { ...(await fs.statfs('.')), blocks: 1_000, bfree: 10, bavail: 10 };
  const statfs = vi.spyOn(fs, 'statfs').mockImplementation(() => delay(150, full));
  syncBuiltinESMExports();
  cleanup.add(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
  const { code, stdout } = await zkl(['status', '--check', '--endpoints', baseUrl]);
  expect([code, stdout]).toEqual([1, expect.stringContaining('99 % full')]);
});

it('`--wait` ends after the timeout of the connection string, or of the shell', async () => {
  const endpoint = `127.0.0.1:${await freePort()}`;
  const results = await Promise.all([
    zkl(['status', '--wait', '--endpoints', `zkl://${endpoint}?timeoutMs=300`]),
    zkl(['--endpoints', endpoint, '--timeout', '300'], { stdin: 'status --wait\n' }),
  ]);
  for (const { code, stderr } of results) expect([code, stderr]).toEqual([1, expect.stringContaining('after 300 ms')]);
});

it('notes watch events that stay late, with the owner of the most watches, and passes the check', async () => {
  await using cleanup = new Cleanup();
  // With turns of this size, the delivery queue sends nothing.
  const dependencies = { bounds: { delivery: { turnBytes: 0, overtakingBytes: 0 } } };
  const { baseUrl } = await startServer(cleanup, { dependencies });
  const [watcher, writer] = [0, 1].map(() => cleanup.use(createClient({ endpoints: [baseUrl] })));
  const metric = async (name: string): Promise<number> => {
    const text = await (await fetch(`${baseUrl}/metrics`)).text();
    return Number(new RegExp(`^${name}{.*} (.*)$`, 'm').exec(text)?.[1]);
  };
  const events = watcher!.watch('/late')[Symbol.asyncIterator]();
  events.next().catch(() => undefined);
  await until(async () => (await metric('zkl_watches')) === 1);
  await writer!.put('/late', '');
  const status = (...more: string[]) => zkl(['status', '--endpoints', baseUrl, ...more]);
  const note = /server 1 has sent watch events late for .*; address 127\.0\.0\.1 has the most watches there \(1\)/;
  expect((await status()).stderr).not.toMatch(note);
  await expect.poll(async () => (await status()).stderr, { timeout: 30_000, interval: 1_000 }).toMatch(note);
  const check = await status('--check', '--json', '--ignore', Object.keys(PROBLEMS).join());
  expect([check.code, check.stdout]).toEqual([0, expect.stringMatching(note)]);
  expect(await metric('zkl_watch_lag_seconds')).toBeGreaterThanOrEqual(10);
});

it('notes the late events of a server that is too busy to report to the overview in time', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 3);
  const lag = { ageMs: 2_000, lastedMs: 20_000, owner: 'caller web', ownerWatches: 400 };
  const lasting = vi.spyOn(WatchLag.prototype, 'lasting', 'get').mockReturnValue(lag);
  const send = vi.spyOn(PeerQueries.prototype, 'send').mockResolvedValue(undefined);
  cleanup.add(() => [lasting, send].forEach((spy) => spy.mockRestore()));
  const { stderr } = await zkl(['status', '--endpoints', cluster.endpoints.join()]);
  expect(stderr.match(/\d(?= has sent watch events late)/g)).toEqual(['1', '2', '3']);
});

it('notes a restart, and passes the check', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 1);
  const status = (...more: string[]) => zkl(['status', '--endpoints', cluster.endpoints.join(), ...more]);
  expect((await status()).stderr).not.toContain('started');
  await cluster.serve([1]);
  expect((await status()).stderr).toMatch(/server 1 started .* ago/);
  expect(await status('--check', '--ignore', 'ZklDiskFillsUp,ZklOverloaded')).toMatchObject({ code: 0, stderr: '' });
});

it('reports a deleted data directory, and saves a backup without it', { tags: 'posix' }, async () => {
  await using cleanup = new Cleanup();
  const directory = await temporaryDirectory(cleanup);
  const [dataFolder, file] = [`${directory}/data`, `${directory}/a.zklb`];
  const { baseUrl } = await startServer(cleanup, { dataFolder });
  const run = (...words: string[]) => zkl([...words, '--endpoints', baseUrl]);
  const metric = async () => /^zkl_data_directory_lost{.*} (.*)$/m.exec(await scrape(baseUrl))?.[1];
  await run('put', '/a', '1');
  await run('backup', 'save', '--fresh', file);
  expect(await metric()).toBe('0');
  await run('put', '/b', '2');
  await fs.rm(dataFolder, { recursive: true });
  const put = async () => (await run('put', '/c', '3', '--timeout', '1000')).stderr;
  await expect.poll(put, { timeout: 30_000 }).toContain('data directory is lost');
  expect(await run('get', '/b')).toMatchObject({ code: 0 });
  expect(await metric()).toBe('1');
  expect((await run('status', '--check')).stdout).toContain('ZklDataDirectoryLost (critical)');
  for (const flags of [[], ['--fresh']]) {
    await fs.rm(file);
    expect(await run('backup', 'save', file, ...flags)).toMatchObject({ code: 0 });
    expect(await zkl(['backup', 'verify', file])).toMatchObject({ code: 0 });
  }
});
