// Tests which server a backup is read from, and what follows its failures.
import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Writable } from 'node:stream';
import { FileTrace } from '@zkl/dev-tools/file-trace';
import type { BackupRequest, ReadLogResponse } from '@zkl/protocol';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { createClient, type Client, type NodeClientOptions } from '../index.ts';
import { refusal, TestCluster } from '../testing/test-cluster.ts';
import { backupSource, saveBackup } from './index.ts';

const CONTENT = Buffer.from('two pages');
const SHA256 = createHash('sha256').update(CONTENT).digest();
const [LEADER, FOLLOWER] = [1, 2];
const BUSY = refusal('THROTTLED', { retryable: true });
const NOT_SYNCED = refusal('NOT_SYNCED', { retryable: true });
const DENIED = refusal('NO_AUTH');
const LOST = refusal('CONNECTION_LOSS', { retryable: true });
const SLOW = refusal('TIMEOUT', { retryable: true });

let cluster: TestCluster;
let client: Client;
let directory: string;
let file: string;
/** The requests that the servers got, each as the server's id and a word. */
let requests: string[];
/** For each coming request: an error, an action, or the fields that differ in the response. */
let script: object[];

function respond(request: string): object {
  requests.push(request);
  const next = script.shift() ?? {};
  if (next instanceof Error) throw next;
  if (typeof next === 'function') (next as () => void)();
  return { ...next };
}

function pageOf(serverId: number, { transfer, offset, fresh, cancel }: BackupRequest) {
  if (cancel) return respond(`${serverId} cancel`);
  if (transfer === '') return { transfer: 'id', ...respond(`${serverId} ${fresh ? 'fresh' : 'begin'}`) };
  const summary = { clusterId: 'zkl', serverId, zxid: 7n, sha256: SHA256, ...respond(`${serverId} page`) };
  return offset === 0n ? { data: CONTENT.subarray(0, 4) } : { data: CONTENT.subarray(Number(offset)), summary };
}

function connect(options: Partial<NodeClientOptions> = {}): Client {
  const patience = { timeoutMs: 120_000, attemptTimeoutMs: 120_000 };
  return createClient({ endpoints: [cluster.server(LEADER).address], stream: false, ...patience, ...options });
}

beforeAll(async () => {
  cluster = await TestCluster.start(2);
  for (const server of cluster.servers) {
    server.backups = { backup: (request) => pageOf(server.id, request), readLog: () => respond(`${server.id} log`) };
  }
  client = connect();
  directory = await mkdtemp(join(tmpdir(), 'zkl-save-'));
  file = join(directory, 'a.zklb');
});
beforeEach(() => void ([requests, script] = [[], []]));
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
});

describe('saveBackup', () => {
  it('downloads from a follower, and describes the backup', async () => {
    const facts = { serverId: FOLLOWER, bytes: CONTENT.length, sha256: SHA256.toString('hex'), hasLog: true };
    expect(await saveBackup(client, file)).toMatchObject(facts);
    script = [{}, {}, { snapshotZxid: 7n }];
    expect(await saveBackup(client, file, { fresh: true })).toMatchObject({ hasLog: false });
  });

  it.each([{ server: LEADER }, { discover: false }])('uses no other server with %j', async (options) => {
    await using limited = connect(options);
    expect(await saveBackup(limited, file)).toMatchObject({ serverId: LEADER });
  });

  it('does not use a discovered address that leads to another server', async () => {
    await using other = await TestCluster.start(1);
    other.list = { zxid: 0n, members: { 1: other.server(1).address, 5: cluster.server(FOLLOWER).address } };
    other.server(1).backups = cluster.server(LEADER).backups;
    await using misled = connect({ endpoints: other.endpoints });
    expect(await saveBackup(misled, file)).toMatchObject({ serverId: LEADER });
  });

  it.each([
    ['a server is not ready', [NOT_SYNCED], '2 begin,1 begin'],
    ['all servers are busy', [BUSY, BUSY], '2 begin,1 begin,2 begin'],
    ['a connection is lost', [{}, {}, LOST], '2 begin,2 cancel,1 begin'],
    ['the log is purged', [{}, {}, NOT_SYNCED], '2 begin,2 cancel,1 fresh'],
    ['the checksum differs', [{}, {}, { sha256: Buffer.alloc(32) }], '2 begin,1 begin'],
    ['the cluster id is not a file name', [{}, {}, { clusterId: 'a/b' }], '2 begin,1 begin'],
  ])('starts a file again if %s', async (_, responses, expected) => {
    script = [...responses];
    await saveBackup(client, file);
    expect(requests.filter((request) => !request.endsWith('page')).join()).toBe(expected);
    expect(await readFile(file)).toEqual(CONTENT);
  });

  it('starts a stream again only before its first byte', async () => {
    const stream = new PassThrough();
    script = [{}, LOST];
    await saveBackup(client, stream);
    expect(stream.read(stream.readableLength)).toEqual(CONTENT);
    script = [{}, {}, LOST];
    await expect(saveBackup(client, stream)).rejects.toMatchObject({ code: 'CONNECTION_LOSS' });
  });

  it('frees the server if the destination fails', async () => {
    const stream = new Writable({ write: (_page, _, done) => done(new Error('broken pipe')) });
    await expect(saveBackup(client, stream)).rejects.toThrow('broken pipe');
    expect(requests).toEqual(['2 fresh', '2 page', '2 cancel']);
  });

  it('tries no other server if the disk is full', async () => {
    using trace = new FileTrace(directory);
    trace.failOnce('appendFile file', 'ENOSPC');
    await expect(saveBackup(client, file)).rejects.toMatchObject({ code: 'ENOSPC' });
  });

  it.each<[string, () => Promise<unknown>]>([
    ['no client', () => saveBackup(undefined as never, file)],
    ['an empty path', () => saveBackup(client, '')],
    ['an object that is no stream', () => saveBackup(client, {} as never)],
    ['keep with a stream', () => saveBackup(client, new PassThrough(), { keep: 1 })],
    ['keep: 0', () => saveBackup(client, directory, { keep: 0 })],
    ['an unknown option', () => saveBackup(client, directory, { kepe: 1 } as never)],
  ])('refuses %s', async (_, call) => {
    await expect(call()).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
  });
});

describe('backupSource', () => {
  const GONE: Partial<ReadLogResponse> = { gone: true };
  const read = (source = backupSource(client), signal = new AbortController().signal) =>
    source.readLog({ history: undefined, after: 1n }, signal);

  it('stays with the server that had the log, and asks each server once', async () => {
    const source = backupSource(client);
    script = [GONE, { digest: 'ab' }, {}, GONE, GONE];
    const pages = [await read(source), await read(source), await read(source)];
    expect(pages).toMatchObject([{ digest: 'ab' }, { digest: undefined }, undefined]);
    expect(requests.join()).toBe('2 log,1 log,1 log,1 log,2 log');
  });

  it.each([
    ['the only reachable server lacks the log', [GONE, LOST], true],
    ['the only responding server has another UUID', [SLOW, { history: new Uint8Array(16) }], true],
    ['a busy server may have the log', [BUSY, GONE], false],
    ['no server responds', [LOST, SLOW], false],
  ])('reports a gap, or tries again, if %s', async (_, responses, isGap) => {
    script = [...responses];
    expect((await read()) === undefined).toBe(isGap);
    expect(requests).toEqual(isGap ? ['2 log', '1 log'] : ['2 log', '1 log', '2 log']);
  });

  it('does not report a gap if it is aborted before the last server has responded', async () => {
    const abort = new AbortController();
    script = [GONE, () => abort.abort()];
    await expect(read(backupSource(client), abort.signal)).rejects.toMatchObject({ code: 'ABORTED' });
  });

  it('fails at once with a final error, and at its timeout with a transient one', async () => {
    const source = backupSource(client);
    script = [LOST, DENIED, DENIED, BUSY];
    const denied: unknown = await read().catch((error: unknown) => error);
    let nowMs = performance.now();
    using _clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += script.length > 0 ? 0 : 120_001));
    const busy: unknown = await read().catch((error: unknown) => error);
    expect([denied, busy]).toMatchObject([{ code: 'NO_AUTH' }, { code: 'THROTTLED' }]);
    expect([denied, busy, undefined].map(source.isTransient)).toEqual([false, true, false]);
  });
});
