import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { TLSSocket } from 'node:tls';
import { createClient } from '@zkl/client-sdk';
import type { CreateServerOptions } from '@zkl/server';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { PEER_MAGIC } from '../../packages/server/src/peer/frames/peer-magic.ts';
import { zkl } from '../cli/run-zkl.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { type Cluster, planCluster } from '../support/cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { handshake, newAuthority, pemsOf, renew } from './support.ts';

const [cleanup, atEnd] = [new Cleanup(), new Cleanup()];
afterEach(() => cleanup[Symbol.asyncDispose]());
afterAll(() => atEnd[Symbol.asyncDispose]());

const [ours, other] = [await newAuthority(atEnd), await newAuthority(atEnd)];
const { caFile } = ours;
const good = await ours.server();
const required = { ...good, mode: 'required' } as const;
const optional = { ...good, mode: 'optional' } as const;

async function pair(first: CreateServerOptions, second: CreateServerOptions): Promise<Cluster> {
  const cluster = await planCluster(cleanup, 2);
  await Promise.all([cluster.start(1, first), cluster.start(2, second)]);
  return cluster;
}

async function fileWith(text: string): Promise<string> {
  const file = join(await temporaryDirectory(cleanup), 'file');
  await writeFile(file, text);
  return file;
}

/**
 * Starts two servers that require TLS. The first reaches the second through the proxy `between`.
 */
async function pairThrough(between: (from: Socket, to: Socket, port: number) => void): Promise<Cluster> {
  const cluster = await planCluster(cleanup, 2);
  const port = Number(cluster.members[2]?.split(':')[1]);
  const proxy = createServer((from) => {
    const to = connect(port, '127.0.0.1', () => between(from, to, port));
    for (const socket of [from, to]) socket.on('error', () => undefined).on('close', () => [from.end(), to.end()]);
  }).listen(0, '127.0.0.1');
  cleanup.add(() => proxy.close());
  await once(proxy, 'listening');
  cluster.members[2] = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const options = { tls: required, peerSecret: 'a secret of both servers' };
  await Promise.all([cluster.start(1, options), cluster.start(2, { ...options, port })]);
  return cluster;
}

describe('TLS between servers', () => {
  it('peer connections with TLS do not expose the written data', async () => {
    const seen: Buffer[] = [];
    const cluster = await pairThrough((from, to) => {
      for (const socket of [from, to]) socket.on('data', (piece: Buffer) => seen.push(piece));
      from.pipe(to).pipe(from);
    });
    await using client = createClient({
      endpoints: [cluster.members[1]!],
      discover: false,
      tls: { caFile },
      timeoutMs: PATIENCE_MS,
    });
    await client.create('/a', 'confidential'.repeat(5_000));
    expect(Buffer.concat(seen).byteLength).toBeGreaterThan(60_000);
    expect(Buffer.concat(seen).includes('confidential')).toBe(false);
  });

  it('a man in the middle with a valid certificate cannot relay a peer connection', async () => {
    const relay = async (from: Socket, to: Socket, port: number): Promise<void> => {
      await until('the magic', () => (from.read(PEER_MAGIC.byteLength) as Buffer | null) ?? false);
      to.write(PEER_MAGIC);
      const onward = await handshake(port, good, { socket: to });
      const ended = new TLSSocket(from, { isServer: true, ...pemsOf(good) }).on('error', () => undefined);
      ended.pipe(onward).pipe(ended);
    };
    const cluster = await pairThrough((from, to, port) => void relay(from, to, port).catch(() => from.destroy()));
    await cluster.log.untilMessage('peer_refused', 'no proxy between the servers terminates TLS');
    expect(cluster.log.messages('serving')).toEqual([]);
  });

  it.each([
    ['the name of another member', () => ours.server(['127.0.0.3']), 'and not 127.0.0.1'],
    ['a name that only DNS gives to its address', () => ours.server(['localhost']), 'and not 127.0.0.1'],
    ['the certificate of a client', () => ours.client('127.0.0.1'), 'purpose'],
    ['one of another authority', () => other.server(), 'not trusted'],
    ['one that has expired', () => ours.server(undefined, -1), 'expired'],
  ])('no peer connection is made to a server with a wrong certificate: %s', async (_, make, words) => {
    // With required, the second server would refuse to start with some of these.
    const cluster = await pair({ tls: required }, { tls: { ...optional, ...(await make()), caFile } });
    await cluster.log.untilMessage('peer_dial_failed', words);
    expect(cluster.log.messages('serving')).toEqual([]);
  });

  it('a client-only certificate is not accepted for a peer connection', async () => {
    const cluster = await pair(
      { tls: { ...required, clientCertificates: 'required' } },
      { tls: { ...optional, ...(await ours.client()) } },
    );
    expect(await cluster.log.untilMessage('peer_dial_failed', 'both serverAuth and clientAuth')).toContain(
      'client-only certificate',
    );
  });

  it('a server with TLS off and one that requires TLS do not connect, and both log why', async () => {
    const cluster = await pair({ tls: required }, {});
    await cluster.log.untilMessage('peer_dial_failed', 'check whether its tls.mode is off');
    await cluster.log.untilMessage('peer_dial_failed', 'requires TLS for peer connections');
    expect(cluster.log.messages('serving')).toEqual([]);
  });

  it('with optional TLS, peers with wrong certificates fall back to plaintext and log a warning', async () => {
    const tls = { ...optional, ...(await ours.server(['db1.example'])) };
    const cluster = await pair({ tls }, { tls });
    await cluster.untilUp();
    expect(cluster.log.messages('peers_in_clear_text').join()).toContain('and not 127.0.0.1');
  });

  it('with tls.peers off, peer connections stay in plaintext and a warning is logged', async () => {
    const cluster = await pair({ tls: { ...required, peers: 'off', caFile: undefined } }, {});
    // The second server rejects clients for lack of TLS, but the first needs it for a quorum.
    await cluster.server(1).ready;
    expect(cluster.log.messages('peers_in_clear_text')).toHaveLength(1);
  });

  it('with tls.peers optional, a peer without TLS still connects, even after a policy is added', async () => {
    const tls = { ...required, peers: 'optional', clientCertificates: 'required' } as const;
    const cluster = await pair({ tls }, {});
    await cluster.server(1).ready;
    expect(cluster.log.messages('peers_in_clear_text')).toHaveLength(1);
    await cluster.start(1, {
      tls,
      auth: { policyFile: await fileWith('grants: [{ to: anyone, path: /, allow: [read] }]') },
    });
    await cluster.server(1).ready;
  });

  it('a reload warns about a certificate of an unknown CA, and refuses one with a wrong name', async () => {
    const files = await ours.server();
    const cluster = await pair({ tls: { ...required, ...files } }, { tls: required });
    for (const next of [await ours.server(), await other.server(), await ours.server(['db1.example'])]) {
      await renew(files, next);
      await cluster.reload();
    }
    expect(cluster.log.messages('certificate_invalid')).toEqual([expect.stringContaining('not signed by any CA')]);
    expect(cluster.log.messages('reload_failed')).toEqual([expect.stringContaining('and not 127.0.0.1')]);
    const caFiles = await fileWith(`${await readFile(caFile, 'utf8')}${await readFile(other.caFile, 'utf8')}`);
    const words = ['status', '--check', '--endpoints', cluster.members[1]!, '--ca-file', caFiles];
    const { code, stdout, stderr } = await zkl(words, { timeoutMs: PATIENCE_MS });
    expect(stdout + stderr).toContain('server 1: peers will refuse the certificate');
    expect(code).toBe(1);
  });

  it('a snapshot is transferred over a peer connection with TLS', async () => {
    const cluster = await planCluster(cleanup, 3);
    const limits = { snapshotEveryBytes: 1 << 16, logRetainedBytes: 0, logSegmentBytes: 1 << 20 };
    const options = { tls: required, limits, initialClusterState: 'always' } as const;
    await Promise.all([1, 2].map((id) => cluster.start(id, options)));
    await using client = createClient({ endpoints: [cluster.members[1]!], tls: { caFile }, timeoutMs: PATIENCE_MS });
    await client.create('/large');
    let written = 0;
    const isPurged = async (): Promise<boolean> => {
      await client.set('/large', Buffer.alloc(500_000, 'x'));
      written += 500_000;
      return cluster.running.every((server) => server.status().logBytes < written / 2);
    };
    await until('the logs to be purged', isPurged);
    await cluster.start(3, options);
    await cluster.untilUp();
    await cluster.log.untilMessage('snapshot_received');
  });
});

describe('peerSecretFile', () => {
  const [old, next] = ['the secret that was before', 'the secret that comes next'];

  it('the peer secret can be replaced in steps, while some servers have taken one step more than others', async () => {
    const peerSecretFile = await fileWith(`\ufeff${old}\r\n${next}\r\n\r\n`);
    const cluster = await pair({ peerSecretFile }, { peerSecret: old });
    await cluster.untilUp();
    const ahead = { peerSecretFile: await fileWith(`${next}\n${old}`) };
    await cluster.start(2, ahead);
    await cluster.untilUp();
    await writeFile(peerSecretFile, next);
    await cluster.reload();
    await cluster.start(2, ahead);
    await cluster.untilUp();
    expect(cluster.log.messages('peer_refused').join()).not.toContain('secret');
    await cluster.start(2, { peerSecret: old });
    await cluster.log.untilMessage('peer_refused', 'server 2 failed to prove');
    expect(JSON.stringify(cluster.log.lines)).not.toContain('the secret that');
  });

  it.each([
    ['\n', 'holds no secret'],
    [`${old}\nshort`, 'line 2 has 5 characters'],
    [`# The secrets of the cluster\n${old}`, 'each line is a secret'],
  ])('a peerSecretFile that contains %j is rejected', async (text, words) => {
    const cluster = await planCluster(cleanup, 1);
    await expect(cluster.start(1, { peerSecretFile: await fileWith(text) })).rejects.toThrow(words);
  });
});
