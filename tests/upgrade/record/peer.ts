import { rm, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createClient } from '@zkl/client-sdk';
import { createServer, type ZklServer } from '@zkl/server';
import { TcpProxy, type Captured } from '@zkl/dev-tools/tcp-proxy';
import { meaningOf } from '../../../packages/server/src/testing/test-frame-meaning.ts';
import { freePorts } from '../../support/ports.ts';
import { base64, writeList } from './text.ts';

const CLUSTER_ID = 'recorded';
const SECRET = 'the secret of the recorded cluster';
const MAGIC_BYTES = 8;
const HANDSHAKE_KINDS_MAX = 7;
/** The number of frames to record for each kind, and the maximum size of a recorded frame. */
const FRAMES_PER_KIND = 5;
const FRAME_BYTES_MAX = 2_000;

interface Kept {
  readonly kind: number;
  readonly bytes: string;
  readonly means: unknown;
}

/**
 * Records the messages between three servers while they start, replicate writes and change their
 * leader.
 */
export async function recordPeer(folder: string): Promise<void> {
  const data = await mkdtemp(join(tmpdir(), 'zkl-record-'));
  const ports = await freePorts(3);
  const proxies = await Promise.all(ports.map((port) => TcpProxy.start(`127.0.0.1:${port}`)));
  for (const proxy of proxies) proxy.captured = [];
  const members = Object.fromEntries(proxies.map(({ address }, at) => [at + 1, address]));
  const servers = new Map<number, ZklServer>();
  const start = async (serverId: number): Promise<void> => {
    const server = await createServer({
      serverId,
      clusterId: CLUSTER_ID,
      peerSecret: SECRET,
      members,
      port: ports[serverId - 1],
      dataFolder: join(data, String(serverId)),
      logger: false,
      limits: { snapshotEveryBytes: 65_536, logSegmentBytes: 4_096, logRetainedBytes: 0 },
    });
    servers.set(serverId, server);
  };
  try {
    await Promise.all([1, 2, 3].map(start));
    await Promise.all([...servers.values()].map((server) => server.ready));
    await live(members, servers, start);
  } finally {
    await Promise.all([...servers.values()].map((server) => server.stop({ graceful: false })));
    await Promise.all(proxies.map((proxy) => proxy[Symbol.asyncDispose]()));
    await rm(data, { recursive: true, force: true });
  }
  keep(
    folder,
    proxies.flatMap(({ captured = [] }, at) => captured.map((connection) => ({ ...connection, to: at + 1 }))),
  );
}

/**
 * Generates peer traffic: a session, writes and reads on a follower, a snapshot transfer and a
 * failover.
 */
async function live(
  members: Readonly<Record<string, string>>,
  servers: Map<number, ZklServer>,
  start: (id: number) => Promise<void>,
): Promise<void> {
  const leader = [...servers].find(([, server]) => server.status().role === 'leading')?.[0] ?? 1;
  const [near, away] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  const client = createClient({ endpoints: [members[near] as string], discover: false });
  try {
    await client.create('/recorded', 'a node');
    const session = await client.session({ timeoutMs: 2_000 });
    await session.create('/mine', 'as long as the session lives', { mode: 'ephemeral' });
    await client.get('/recorded');
    await servers.get(away)?.stop();
    servers.delete(away);
    // Write until the leader has purged the log that the stopped server needs. The snapshot stays
    // small.
    for (let n = 0; n < 40; n++) await client.set('/recorded', `${n}`.padEnd(60_000, '.'));
    const { zxid } = await client.set('/recorded', 'small again');
    const isOld = (): boolean => zxidOf(servers.get(leader)) < zxid;
    for (let n = 0; n < 4_000 && isOld(); n++) await client.set('/recorded', `${n}`.padEnd(200, '.'));
    await start(away);
    await servers.get(away)?.ready;
    await delay(1_500);
    await session.close();
    await servers.get(leader)?.stop();
    servers.delete(leader);
    await client.set('/recorded', 'after the change');
  } finally {
    await client.close();
  }
}

/** Returns the zxid of a server's newest snapshot. */
function zxidOf(server: ZklServer | undefined): bigint {
  const { epoch, counter } = server?.status().snapshotZxid ?? { epoch: 0, counter: 0 };
  return (BigInt(epoch) << 32n) | BigInt(counter);
}

/** Saves one complete handshake for each purpose, and a few decoded frames of every other kind. */
function keep(folder: string, connections: readonly (Captured & { readonly to: number })[]): void {
  const handshakes = new Map<number, unknown>();
  const frames = new Map<number, Kept[]>();
  for (const { to, fromClient, fromServer } of connections) {
    const asked = framesOf(Buffer.concat(fromClient).subarray(MAGIC_BYTES));
    const answered = framesOf(Buffer.concat(fromServer));
    // Skip connections that are not between servers, or that ended during the handshake.
    if (asked[0]?.readUInt8(4) !== 1 || !answered.some((frame) => frame.readUInt8(4) === 4)) continue;
    const isHandshake = (frame: Buffer): boolean => frame.readUInt8(4) <= HANDSHAKE_KINDS_MAX;
    const dialler = asked.filter(isHandshake).map(base64);
    const acceptor = answered.filter(isHandshake).map(base64);
    // Key by the hello's length, which differs by purpose because a snapshot's hello has extra
    // fields.
    handshakes.set(asked[0].length, { clusterId: CLUSTER_ID, secret: SECRET, to, dialler, acceptor });
    for (const frame of [...asked, ...answered]) {
      const kind = frame.readUInt8(4);
      const kept = frames.get(kind) ?? [];
      frames.set(kind, kept);
      const bytes = base64(frame);
      if (isHandshake(frame) || frame.length > FRAME_BYTES_MAX || kept.length >= FRAMES_PER_KIND) continue;
      if (!kept.some((other) => other.bytes === bytes)) kept.push({ kind, bytes, means: meaningOf(frame) });
    }
  }
  writeList(join(folder, 'handshakes.json'), [...handshakes.values()]);
  const inOrder = [...frames].sort(([a], [b]) => a - b);
  writeList(
    join(folder, 'frames.json'),
    inOrder.flatMap(([, kept]) => kept),
  );
}

/**
 * Splits captured bytes into frames without their length prefixes, and drops an incomplete last
 * frame.
 */
function framesOf(bytes: Buffer): Buffer[] {
  const frames: Buffer[] = [];
  for (let at = 0; at + 4 <= bytes.length;) {
    const length = bytes.readUInt32LE(at);
    if (at + 4 + length > bytes.length) break;
    frames.push(bytes.subarray(at + 4, at + 4 + length));
    at += 4 + length;
  }
  return frames;
}
