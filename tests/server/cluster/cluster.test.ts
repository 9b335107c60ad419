import { Cleanup } from '../../support/cleanup.ts';
import { type Cluster, startCluster } from '../../support/cluster.ts';
import { NEVER_MS, until } from '../../support/until.ts';
import { connectTo, detailOf, WAIT_FOR_LEADER } from '../clients.ts';
import { Code, ConnectError, createClient, type Client } from '@connectrpc/connect';
import { ClusterService, Consistency, Outcome, RegisterService, ZnodeService } from '@zkl/protocol';
import { describe, expect, it } from 'vitest';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

interface Clients {
  readonly znodes: Client<typeof ZnodeService>;
  readonly register: Client<typeof RegisterService>;
  readonly cluster: Client<typeof ClusterService>;
}

function clientsOf(cleanup: Cleanup, cluster: Cluster, id: number): Clients {
  const transport = connectTo(cleanup, cluster.url(id));
  return {
    znodes: createClient(ZnodeService, transport),
    register: createClient(RegisterService, transport),
    cluster: createClient(ClusterService, transport),
  };
}

describe('three servers in one process', () => {
  it(
    'every server accepts every request, and its reads reflect the writes made through it',
    { tags: 'slow' },
    async () => {
      await using cleanup = new Cleanup();
      const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
      const leaderId = await cluster.untilLeader();
      for (const id of [1, 2, 3]) {
        const { znodes, register } = clientsOf(cleanup, cluster, id);
        for (let round = 0; round < 20; round += 1) {
          const path = `/from-${id}-${round}`;
          const created = await znodes.create({ path, data: bytes(path) });
          expect(created.header).toMatchObject({ serverId: id, leaderId, epoch: 1 });
          // A local read needs no quorum. It sees the write, because a server applies a write
          // before it responds.
          const local = await znodes.get({ path, read: { consistency: Consistency.LOCAL } });
          expect(local.data).toEqual(bytes(path));
          expect(local.header!.zxid).toBeGreaterThanOrEqual(created.header!.zxid);
        }
        await register.write({ value: bytes(`from ${id}`) });
        const guess = await register.guess({ value: bytes(`from ${id}`) });
        expect(guess).toMatchObject({ matched: true, leaderId, version: id });
        const next = clientsOf(cleanup, cluster, (id % 3) + 1);
        // Reads are linearizable by default, so another server returns the new value immediately.
        expect((await next.register.read({})).value).toEqual(bytes(`from ${id}`));
        expect(
          (
            await next.znodes.get({
              path: `/from-${id}-19`,
              read: { consistency: Consistency.LOCAL, atLeastZxid: guess.header!.zxid },
            })
          ).data,
        ).toEqual(bytes(`/from-${id}-19`));
      }
      await cluster.untilConverged();
    },
  );

  it('the servers report equal state digests at common zxids while writes continue', { tags: 'slow' }, async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const all = [1, 2, 3].map((id) => clientsOf(cleanup, cluster, id));
    await Promise.all(
      all.flatMap(({ register }) =>
        Array.from({ length: 100 }, (_, index) => register.write({ value: bytes(`${index}`) })),
      ),
    );
    const statuses = await Promise.all(all.map(({ cluster: service }) => service.status({})));
    const byZxid = new Map<bigint, Set<string>>();
    for (const { digests } of statuses) {
      for (const { zxid, digest } of digests) byZxid.set(zxid, (byZxid.get(zxid) ?? new Set()).add(digest));
    }
    expect([...byZxid.values()].every((digests) => digests.size === 1)).toBe(true);
    const common = [...byZxid.keys()].filter((zxid) =>
      statuses.every(({ digests }) => digests.some((point) => point.zxid === zxid)),
    );
    expect(common.length).toBeGreaterThan(0);
  });

  it("the leader's status lists its peers and the progress of each", { tags: 'slow' }, async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const leader = await cluster.leader();
    const { serverId } = leader.status();
    const { register, cluster: service } = clientsOf(cleanup, cluster, serverId);
    const written = await register.write({ value: bytes('x') });
    const status = await until('both peers in step', async () => {
      const answer = await service.status({});
      return answer.peers.every((peer) => peer.durableZxid === written.header!.zxid) && answer;
    });
    expect(status.peers).toHaveLength(2);
    for (const peer of status.peers) expect(peer).toMatchObject({ connected: true, synced: true, lagBytes: 0n });
    expect((await service.listMembers({})).members.map((member) => member.address)).toEqual(
      Object.values(cluster.members),
    );
  });

  it('the cluster keeps serving after its leader is killed, and the restarted server catches up', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const old = await cluster.leader();
    const oldId = old.status().serverId;
    const followerId = (oldId % 3) + 1;
    const { register } = clientsOf(cleanup, cluster, followerId);
    await register.write({ value: bytes('before') });
    await cluster.kill([oldId]);
    // The server retries a write with a write id across the leader change; the client does nothing.
    const writeId = { clientId: 'c', requestId: 1n };
    const written = await register.write({ value: bytes('after'), writeId });
    expect(written.header!.epoch).toBeGreaterThan(1);
    expect(written.version).toBe(2);
    expect((await register.write({ value: bytes('after'), writeId })).header!.zxid).toBe(written.header!.zxid);
    const restarted = await cluster.start(oldId);
    await restarted.ready;
    await cluster.untilConverged();
    expect(
      (await clientsOf(cleanup, cluster, oldId).register.read({ read: { consistency: Consistency.LOCAL } })).value,
    ).toEqual(bytes('after'));
  });

  it('a leader that is stopped gracefully transfers leadership, and no write fails', { tags: 'slow' }, async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const old = await cluster.leader();
    const oldId = old.status().serverId;
    const { register } = clientsOf(cleanup, cluster, (oldId % 3) + 1);
    let requestId = 0n;
    let stopped = false;
    const writing = (async () => {
      while (!stopped) await register.write({ value: bytes('x'), writeId: { clientId: 'c', requestId: ++requestId } });
    })();
    await until('writes to flow', () => requestId > 10n);
    cluster.servers.delete(oldId);
    await old.stop();
    const before = requestId;
    await until('writes to flow again', () => requestId > before + 10n);
    stopped = true;
    await writing;
    expect((await register.read({})).version).toBe(Number(requestId));
  });
});

it('a follower that is stopped gracefully answers the requests in flight', { tags: 'slow' }, async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
  const id = ((await cluster.untilLeader()) % 3) + 1;
  const { register } = clientsOf(cleanup, cluster, id);
  let written = 0;
  // These writes have no write id, so a lost response would leave the outcome unknown.
  const writers = Array.from({ length: 20 }, async () => {
    for (;;) {
      await register.write({ value: bytes('x') });
      written += 1;
    }
  });
  const ends = Promise.allSettled(writers);
  await until('writes to flow', () => written > 100);
  await cluster.servers.get(id)!.stop();
  const codes = (await ends).map((end) => (end.status === 'rejected' ? ConnectError.from(end.reason).code : undefined));
  expect(new Set(codes)).toEqual(new Set([Code.Unavailable]));
});

describe('the last running server of three', () => {
  async function loneServer(cleanup: Cleanup): Promise<Clients & { id: number }> {
    const cluster = await startCluster(cleanup, 3, { timing: { leaderGraceMs: 500, requestTimeoutMs: NEVER_MS } });
    await cluster.client().register.write('kept');
    await cluster.untilConverged();
    await cluster.kill([2, 3]);
    await until('the loss to be noticed', () => !cluster.servers.get(1)!.status().serving);
    return { ...clientsOf(cleanup, cluster, 1), id: 1 };
  }

  it(
    'a server without a quorum fails writes and linearizable reads before the deadline, and serves local reads',
    { tags: 'slow' },
    async () => {
      await using cleanup = new Cleanup();
      const { register, znodes, cluster } = await loneServer(cleanup);
      const calls: Record<string, (timeoutMs: number) => Promise<unknown>> = {
        write: (timeoutMs) => register.write({ value: bytes('x') }, { timeoutMs }),
        named: (timeoutMs) =>
          register.write({ value: bytes('x'), writeId: { clientId: 'c', requestId: 1n } }, { timeoutMs }),
        read: (timeoutMs) => register.read({}, { timeoutMs }),
        get: (timeoutMs) => znodes.get({ path: '/' }, { timeoutMs }),
      };
      for (const [name, call] of Object.entries(calls)) {
        // The request must fail when the leader grace period ends. If the server waited for the
        // long deadline, the test would hang.
        for (const timeoutMs of [5_000, NEVER_MS]) {
          const detail = await detailOf(call(timeoutMs));
          expect(detail, name).toMatchObject({ code: 'NO_QUORUM', outcome: Outcome.REJECTED, retryable: true });
        }
      }
      const local = await register.read({ read: { consistency: Consistency.LOCAL } });
      expect(local.value).toEqual(bytes('kept'));
      expect(local.header).toMatchObject({ leaderId: 0 });
      expect(await cluster.status({})).toMatchObject({ serving: false, leaderId: 0 });
    },
  );
});
