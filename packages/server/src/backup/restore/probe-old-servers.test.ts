import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { createServer } from '../../create-server.ts';
import type { ServerOptionsInput } from '../../options/define-options.ts';
import { resolveOptions } from '../../options/resolve-options.ts';
import { writeAuthority, writeCertificate } from '../../security/certificates/index.ts';
import { directoryOfTest, uuidOf } from '../../testing/test-backups.ts';
import {
  startOldServer,
  stopOldServers,
  STOPPED,
  WITH_DATA,
  type ProbeResponse,
} from '../../testing/test-old-server.ts';
import { OldServers } from './probe-old-servers.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  return stopOldServers();
});

async function setUp(response: ProbeResponse, isStrict = false, more: ServerOptionsInput = {}) {
  const [own, other] = [await startOldServer(STOPPED), await startOldServer(response)];
  const options = resolveOptions({ members: { 1: own.address, 2: other.address }, ...more });
  const abort = new AbortController();
  // A probe times out only when a test says so, and not because the machine is busy.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  return { other, options, abort, servers: new OldServers(options, isStrict, abort.signal) };
}

/** Skips the pauses between probes, and calls `meanwhile` in each. */
function skipPauses(meanwhile: () => unknown): void {
  vi.spyOn(timers, 'setTimeout').mockImplementation(async (ms = 0) => {
    await vi.advanceTimersByTimeAsync(ms);
    meanwhile();
  });
  syncBuiltinESMExports();
}

const FROZEN: ProbeResponse = () => vi.advanceTimersByTime(5_000);

it.each([
  ['is stopped', STOPPED, true, 1],
  ['runs with an empty directory', {}, true, 0],
  ['is frozen, if the restore does not wait', FROZEN, false, 1],
])('accepts a member that %s', async (_, response, isStrict, unreached) => {
  const { servers } = await setUp(response, isStrict);
  await servers.check();
  expect(servers.unreached).toEqual(Array(unreached).fill(expect.stringContaining('server 2')));
});

const UNQUERIED = /cannot be queried: .*\. Stop the process .* the peer secret, the TLS files and clusterId\n/;

it.each([
  ['has data', WITH_DATA, false, {}, /server 2 .* still running\n/],
  ['serves', { serving: true, history: uuidOf('a') }, false, {}, /serving .*aaaaaaaa/],
  ['is frozen', FROZEN, true, {}, UNQUERIED],
  ['has another secret', {}, false, { peerSecret: 'a secret that only one has' }, UNQUERIED],
])('refuses a member that %s', async (_, response, isStrict, more, message) => {
  const { servers } = await setUp(response, isStrict, more);
  await expect(servers.check()).rejects.toThrow(message);
});

it(
  'probes with TLS, and accepts a connection that closes during it only if it does not wait',
  { tags: 'slow' },
  async () => {
    const folder = await directoryOfTest(onTestFinished);
    const authority = await writeAuthority({ folder });
    const own = await writeCertificate({ folder, authority, use: 'server', names: ['127.0.0.1'], fileName: 'own' });
    const tls = { ...own, caFile: authority.certFile, mode: 'required', peers: 'required' } as const;
    const { servers, options, abort } = await setUp(STOPPED, true, { tls });
    await expect(servers.check()).rejects.toThrow('TLS');
    await expect(new OldServers(options, false, abort.signal).check()).resolves.toBeUndefined();
  },
);

it('takes a reply that is not TLS for a running server, even if it does not wait', async () => {
  const folder = await directoryOfTest(onTestFinished);
  const authority = await writeAuthority({ folder });
  const own = await writeCertificate({ folder, authority, use: 'server', names: ['127.0.0.1'], fileName: 'own' });
  const tls = { ...own, caFile: authority.certFile, mode: 'required' } as const;
  const { servers } = await setUp((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'), false, { tls });
  await expect(servers.check()).rejects.toThrow(/^server 2 .* seems to be running/);
});

it.each(['has a certificate of another CA', 'has a certificate for another name', 'has no TLS'])(
  'finds a running server that %s, even if it does not wait',
  { tags: 'slow' },
  async (what) => {
    const folder = await directoryOfTest(onTestFinished);
    const authority = await writeAuthority({ folder });
    const issue = (name: string) =>
      writeCertificate({ folder, authority, use: 'server', names: [name], fileName: name });
    const tls = { ...(await issue('127.0.0.1')), caFile: authority.certFile, mode: 'required' } as const;
    const oldTls = what.endsWith('name')
      ? { ...tls, ...(await issue('old.example')) }
      : ({ mode: what.endsWith('CA') ? 'auto' : 'off' } as const);
    await using old = await createServer({ dataDir: `${folder}/old`, port: 0, logger: false, tls: oldTls });
    const members = { 1: `127.0.0.1:${old.address.port}`, 2: (await startOldServer(STOPPED)).address };
    const servers = new OldServers(resolveOptions({ serverId: 2, members, tls }), false, new AbortController().signal);
    await expect(servers.check()).rejects.toThrow(/^server 1 .* seems to be running/);
  },
);

it('refuses any server at an address in `join`', async () => {
  const { address } = await startOldServer({});
  const { servers } = await setUp(STOPPED, false, { join: [address], serverId: 1, peerSecret: 'x'.repeat(32) });
  await expect(servers.check()).rejects.toThrow(`${address} is still running`);
});

it('adds neither a known address nor one with port 0', async () => {
  const { servers, options } = await setUp(STOPPED);
  expect(
    servers.add([
      [3, { host: '127.0.0.1', port: 0 }],
      [4, options.members.get(2)!],
    ]),
  ).toBe(false);
  await servers.check();
  expect(servers.unreached).toEqual([expect.stringContaining('server 2')]);
});

it('accepts a starting member only once it has found its directory empty', async () => {
  const { servers, other } = await setUp({ logRecovered: false });
  skipPauses(() => undefined);
  await expect(servers.check()).rejects.toThrow('still running');
  skipPauses(() => (other.response = {}));
  await expect(servers.check()).resolves.toBeUndefined();
});

it('notices a member that starts at the end of the wait', async () => {
  const { servers, other } = await setUp(STOPPED);
  const untilMs = performance.now() + 2_500;
  skipPauses(() => (other.response = performance.now() < untilMs ? STOPPED : WITH_DATA));
  await expect(servers.checkUntil(untilMs)).rejects.toThrow('still running');
});

it('does not take an aborted probe for a stopped member', async () => {
  const { servers, other, abort } = await setUp(STOPPED);
  other.response = () => abort.abort(new Error('enough'));
  await expect(servers.check()).rejects.toThrow('enough');
});
