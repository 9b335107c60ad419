import { afterEach, describe, expect, it } from 'vitest';
import { formatAddress, type MemberAddress } from '../../options/parse-member-addresses.ts';
import { RecordedEvents, TestCluster, until, type TestPeer } from '../../testing/peer-cluster.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../connection/empty-handshake-hooks.ts';
import type { MemberReply, MemberRequest } from '../messages/member-request.ts';

let cluster = new TestCluster();
afterEach(async () => {
  await cluster.close();
  cluster = new TestCluster();
});

const NEVER = new AbortController().signal;
const ANNOUNCE: MemberRequest = { kind: 'announce', address: 'db4:7001', wantsVote: true };
const at = ({ port }: TestPeer): MemberAddress => port.address;
type Options = Parameters<TestCluster['add']>[1];

/** A single server that gives every request the same reply, or none. */
async function serverThatReplies(id: number, reply: (() => MemberReply) | undefined, options: Options = {}) {
  const peer = await cluster.add(id, { members: new Map(), acceptsNewMembers: true, ...options });
  const received: { id: number; incarnation: string; request: MemberRequest }[] = [];
  peer.transport.on('memberRequest', ({ id: from, incarnation }, request, send) => {
    received.push({ id: from, incarnation, request });
    if (reply !== undefined) send(reply());
  });
  await peer.transport.start(new RecordedEvents());
  return { ...peer, received };
}

const done = (): MemberReply => ({ kind: 'done', id: 4 });
const joiner = (options: Options = {}, id = 0) => cluster.add(id, { members: new Map(), join: false, ...options });

describe('a member request', () => {
  it.each<[MemberRequest, MemberReply]>([
    [ANNOUNCE, { kind: 'done', id: 65_535 }],
    [
      { kind: 'remove', ids: [2, 3] },
      { kind: 'done', id: 0 },
    ],
    [
      { kind: 'remove', ids: [] },
      { kind: 'refused', code: 'UNIMPLEMENTED', message: 'größer' },
    ],
    [
      { kind: 'lead', id: undefined },
      { kind: 'unknown', message: '' },
    ],
    [
      { kind: 'lead', id: 2 },
      { kind: 'retry', message: 'later' },
    ],
  ])('arrives unchanged, as does its reply: %j', async (request, reply) => {
    const leader = await serverThatReplies(1, () => reply);
    expect(await (await joiner()).transport.askLeader([at(leader)], request, NEVER)).toEqual(reply);
    expect(leader.received).toMatchObject([{ id: 0, request }]);
  });

  it('passes a starting server and one without a leader, and follows a redirect', async () => {
    const leader = await serverThatReplies(1, done);
    const follower = await serverThatReplies(2, () => ({ kind: 'redirect', address: formatAddress(at(leader)) }));
    const isolated = await serverThatReplies(3, () => ({ kind: 'retry', message: 'no leader' }));
    const starting = await cluster.add(5, { acceptsNewMembers: true });
    const { transport } = await joiner();
    expect(await transport.askLeader([starting, isolated, follower].map(at), ANNOUNCE, NEVER)).toEqual(done());
  });

  it('ends when redirects go in a circle', async () => {
    const server: TestPeer = await serverThatReplies(1, () => ({
      kind: 'redirect',
      address: formatAddress(at(server)),
    }));
    expect(await (await joiner()).transport.askLeader([at(server)], ANNOUNCE, NEVER)).toMatchObject({ kind: 'retry' });
  });

  it.each(['the leader stops', 'the caller gives up'])(
    'has an unknown outcome if %s, and is not sent again',
    async (end) => {
      const [leader, other] = [await serverThatReplies(1, undefined), await serverThatReplies(2, done)];
      const caller = new AbortController();
      const reply = (await joiner()).transport.askLeader([at(leader), at(other)], ANNOUNCE, caller.signal);
      await until(() => leader.received.length === 1);
      if (end === 'the leader stops') await leader.transport.stop();
      else caller.abort();
      expect(await reply).toMatchObject({ kind: 'unknown' });
      expect(other.received).toEqual([]);
      await until(() => leader.sockets.size === 0);
    },
  );

  it('gives up on an unanswered announcement long before the timeout of other requests', { tags: 'slow' }, async () => {
    const leader = await serverThatReplies(1, undefined, { limits: { forwardTimeoutMs: 600_000 } });
    const limits = { connectTimeoutMs: 100, handshakeTimeoutMs: 300, probeTimeoutMs: 50, forwardTimeoutMs: 600_000 };
    const { transport } = await joiner({ limits });
    // On a busy machine, the handshake may time out before the request is sent.
    while (leader.received.length === 0) await transport.askLeader([at(leader)], ANNOUNCE, NEVER);
    await until(() => leader.sockets.size === 0);
    expect(leader.received).toMatchObject([{ request: ANNOUNCE }]);
  });

  it('is not checked like the handshake of a peer', async () => {
    const seen: number[] = [];
    const hooks = { ...EMPTY_HANDSHAKE_HOOKS, onPeerInfo: (from: number) => void seen.push(from) };
    const leader = await serverThatReplies(1, done, { hooks });
    expect(await (await joiner({ hooks }, 4)).transport.askLeader([at(leader)], ANNOUNCE, NEVER)).toEqual(done());
    expect(seen).toEqual([]);
  });

  const secretless = { secret: undefined, acceptsNewMembers: false };
  it.each<[string, Options, Options, number, RegExp]>([
    ['with a wrong secret', {}, { secret: 'another secret' }, 0, /failed to prove that it knows the peer secret/],
    ['without the secret', {}, { secret: undefined }, 0, /failed to prove that it knows the peer secret/],
    ['with a secret that the server lacks', secretless, {}, 0, /set the same peer secret on every server/],
    ['when neither side has a secret', secretless, secretless, 0, /accepts no new members: it needs a peer secret/],
    ['under an id when neither side has a secret', secretless, secretless, 2, /accepts no new members/],
    ['from another cluster', {}, { clusterId: 'other' }, 0, /belongs to "other"/],
    ["under the server's own id", {}, {}, 1, /both have id 1/],
  ])('is refused %s', async (_, ofServer, ofCaller, id, message) => {
    const server = await serverThatReplies(1, done, ofServer);
    const reply = await (await joiner(ofCaller, id)).transport.askLeader([at(server)], ANNOUNCE, NEVER);
    expect(reply).toMatchObject({ kind: 'refused', message: expect.stringMatching(message) as string });
    expect(server.received).toEqual([]);
  });

  it('names the address of a server that has no peer secret', async () => {
    const address = at(await serverThatReplies(1, done, secretless));
    const reply = await (await joiner()).transport.askLeader([address], ANNOUNCE, NEVER);
    const reason = `${formatAddress(address)} has a different peer secret, or none`;
    expect(reply).toHaveProperty('message', expect.stringContaining(reason));
  });

  it('reports unreachable servers by address to a server that joins, and else as no leader', async () => {
    const stopped = await cluster.add(5, { acceptsNewMembers: true });
    const { transport } = await joiner();
    await stopped.transport.stop();
    const ask = (request: MemberRequest) => transport.askLeader([at(stopped)], request, NEVER);
    expect(await ask(ANNOUNCE)).not.toHaveProperty('message', expect.stringContaining('No leader'));
    expect(await ask({ kind: 'remove', ids: [2] })).toHaveProperty(
      'message',
      expect.stringMatching(/^No leader.*restore/),
    );
  });

  it('needs no secret between configured servers that have none', async () => {
    const member = await joiner(secretless, 2);
    const leader = await serverThatReplies(1, done, { ...secretless, configured: new Map([[2, at(member)]]) });
    expect(await member.transport.askLeader([at(leader)], { kind: 'lead', id: 2 }, NEVER)).toEqual(done());
  });
});

describe('a probe', () => {
  it('distinguishes the process that sent a request from any other', async () => {
    const leader = await serverThatReplies(1, done);
    const [caller, other] = [await joiner(), await joiner()];
    await caller.transport.askLeader([at(leader)], ANNOUNCE, NEVER);
    const { incarnation } = leader.received[0]!;
    expect(await leader.transport.probe(at(caller))).toBe(incarnation);
    for (const server of [other, leader]) expect(await leader.transport.probe(at(server))).not.toBe(incarnation);
    expect(await leader.transport.probe(at(leader))).toBe(leader.transport.incarnationOf(leader.id));
  });

  it('fails for a process without the secret', async () => {
    const leader = await serverThatReplies(1, done);
    const stranger = await joiner({ secret: 'another secret' });
    await expect(leader.transport.probe(at(stranger))).rejects.toMatchObject({ code: 'BAD_PROOF' });
  });
});
