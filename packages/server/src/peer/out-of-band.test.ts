// @module-tag stepped-clock
import type { Message } from '@zkl/consensus';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TestCluster, until, type RecordedEvents } from '../testing/peer-cluster.ts';
import { PEER_PROTOCOL_VERSIONS } from './connection/handshake.ts';
import { FrameWriter } from './frames/frame-writer.ts';
import { encodeMessage } from './messages/message-codec.ts';

const TOUCHES = [{ session: { epoch: 1, counter: 1 }, attachment: 1 }];
const NOTED = { kind: 'noted', refused: [] } as const;

const ping = (barrier: number): Message => ({
  kind: 'ping',
  attempt: 1,
  barrier,
  committed: { epoch: 1, counter: 1 },
});
const pong = (barrier: number) => ({ kind: 'pong', attempt: 1, barrier }) as const;
const messagesOf = ({ messages }: RecordedEvents): Message[] => messages.map(({ message }) => message);

/** A connected leader (1) and follower (2), each behind a proxy. */
async function connect(versionMax = PEER_PROTOCOL_VERSIONS.max) {
  const versions = vi.spyOn(PEER_PROTOCOL_VERSIONS, 'max', 'get').mockReturnValue(versionMax);
  onTestFinished(() => versions.mockRestore());
  const cluster = await TestCluster.open([1, 2], { pingIntervalMs: 60_000 });
  const proxies: TcpProxy[] = [];
  onTestFinished(async () => {
    for (const proxy of proxies) await proxy[Symbol.asyncDispose]();
    await cluster.close();
  });
  for (const [id, { port }] of cluster.members) {
    const proxy = await TcpProxy.start(`127.0.0.1:${port}`);
    proxies.push(proxy);
    cluster.members.set(id, { host: '127.0.0.1', port: proxy.port });
  }
  const [leader, follower] = [cluster.get(1).transport, cluster.get(2).transport];
  leader.on('touch', (_from, _touches, reply) => reply(NOTED));
  const events = await cluster.start();
  return {
    cluster,
    leader,
    follower,
    atLeader: events.get(1)!,
    atFollower: events.get(2)!,
    touch: () => new Promise((resolve) => follower.touch(1, TOUCHES, resolve)),
    /** Delays the ordered messages of both servers, as large writes do, until it is resumed. */
    congest: (): (() => void) => {
      const resumes = proxies.map((proxy) => proxy.stall(0, 'requests'));
      return () => resumes.forEach((resume) => resume());
    },
  };
}

/** Lets the clock of the transports skip a second, after which a pong is overdue. */
function skipSecond(): Disposable {
  const now = performance.now.bind(performance);
  return vi.spyOn(performance, 'now').mockImplementation(() => now() + 1_000);
}

describe('while the ordered messages are delayed', () => {
  it('session heartbeats and their responses pass', async () => {
    const { congest, touch } = await connect();
    congest();
    expect(await touch()).toEqual(NOTED);
  });

  it('a copy of a ping and its pong pass, and the pings still arrive in order', async () => {
    const { leader, follower, atLeader, atFollower, congest } = await connect();
    const resume = congest();
    leader.send(2, ping(1));
    using _clock = skipSecond();
    leader.send(2, ping(2));
    follower.send(1, pong(1));
    follower.send(1, { ...pong(2), isOutOfBand: true });
    await until(() => atLeader.messages.length > 0 && atFollower.messages.length > 0);
    // An out-of-band pong does not show that the delay is over.
    leader.send(2, ping(3));
    await until(() => atFollower.messages.length === 2);
    resume();
    await until(() => atLeader.messages.length === 2 && atFollower.messages.length === 5);
    const copies = [ping(2), ping(3)].map((message) => ({ ...message, isOutOfBand: true }));
    expect(messagesOf(atFollower)).toEqual([...copies, ping(1), ping(2), ping(3)]);
    expect(messagesOf(atLeader)).toEqual([{ ...pong(2), isOutOfBand: true }, pong(1)]);
  });
});

it('no copy of a ping is sent after a pong', async () => {
  const { leader, follower, atLeader, atFollower, touch } = await connect();
  leader.send(2, ping(1));
  follower.send(1, pong(1));
  await until(() => atLeader.messages.length === 1);
  using _clock = skipSecond();
  leader.send(2, ping(2));
  // A copy would arrive before the response to this heartbeat.
  await touch();
  await until(() => atFollower.messages.length >= 2);
  expect(messagesOf(atFollower)).toEqual([ping(1), ping(2)]);
});

it('with protocol version 4, heartbeats stay in order, and pings are not copied', async () => {
  const { leader, follower, atLeader, atFollower, congest, touch, cluster } = await connect(4);
  const bytesSentBack = () => [1, 2].flatMap((id) => [...cluster.get(id).sockets.keys()].map((s) => s.bytesWritten));
  await touch();
  const resume = congest();
  const before = bytesSentBack();
  leader.send(2, ping(1));
  using _clock = skipSecond();
  leader.send(2, ping(2));
  follower.send(1, pong(1));
  const touched = touch();
  resume();
  expect(await touched).toEqual(NOTED);
  expect([messagesOf(atFollower), messagesOf(atLeader)]).toEqual([[ping(1), ping(2)], [pong(1)]]);
  expect(bytesSentBack()).toEqual(before);
});

it('a message that needs its order is refused out of band', async () => {
  const { cluster, atFollower } = await connect();
  const writer = new FrameWriter();
  encodeMessage(writer, { kind: 'commit', attempt: 1, committed: { epoch: 1, counter: 1 } });
  for (const socket of cluster.get(1).sockets.keys()) socket.write(Buffer.concat(writer.take()));
  await until(() => atFollower.log.includes('lost 1'));
  const [lost] = cluster.get(2).logger.of('peer_lost');
  expect([lost?.fields['code'], atFollower.messages]).toEqual(['MALFORMED_FRAME', []]);
});
