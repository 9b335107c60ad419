import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import type { MemberChange } from '../core/core-io.ts';
import { ZXID_ZERO } from '../core/zxid.ts';
import { LoopbackNetwork, MemoryLogStore } from '../memory/index.ts';
import { ConsensusNode } from './consensus-node.ts';
import type { NodeStatus } from './node-status.ts';
import { splitOperations } from './block-payload-codec.ts';
import type { ProposalOutcome } from './proposal/pending-writes.ts';
import type { StateMachine } from './ports.ts';
import { TestClock } from '../testing/test-clock.ts';

/** A state machine that counts writes. `restore` throws if a snapshot has any extra bytes. */
class Counter implements StateMachine<number> {
  count = 0;

  apply({ payload }: { readonly payload: Uint8Array }): readonly number[] {
    return splitOperations(payload).map(() => ++this.count);
  }

  snapshot(): IterableIterator<Uint8Array> {
    return [Buffer.from(String(this.count))].values();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += Buffer.from(chunk).toString();
    this.count = JSON.parse(text) as number;
  }
}

/** A log store implementation that does not support member lists. */
class OldStore extends MemoryLogStore {
  override readonly storesMemberLists = false;
}

interface Server {
  readonly node: ConsensusNode<number>;
  readonly machine: Counter;
  readonly store: MemoryLogStore;
  readonly statuses: NodeStatus[];
}

/** A cluster whose clock advances only while a test waits, so that CPU load causes no election. */
class Cluster {
  readonly network = new LoopbackNetwork();
  readonly servers = new Map<number, Server>();
  readonly failures: Error[] = [];
  readonly #clock = new TestClock();

  async start(id: number, voters: number[], store = new MemoryLogStore({ retainBytes: 0 })): Promise<Server> {
    const machine = new Counter();
    const clock = this.#clock;
    const node = new ConsensusNode({
      id,
      voters,
      logStore: store,
      transport: this.network.transport(id),
      stateMachine: machine,
      clock: {
        monotonicMs: () => clock.monotonicMs(),
        wallMs: () => clock.monotonicMs(),
        every: (periodMs, tick) => clock.every(periodMs, tick),
        nextTurn: (callback) => void setImmediate(callback),
      },
      random: () => id / 10,
      limits: { windowBytes: 0, recentBytes: 0 },
      onFatal: (error) => this.failures.push(error),
    });
    const server = { node, machine, store, statuses: [] as NodeStatus[] };
    node.onStatus((status) => server.statuses.push(status));
    this.servers.set(id, server);
    await node.start();
    return server;
  }

  /** Starts the initial members, and returns their leader once all of them serve. */
  async bootstrap(...ids: number[]): Promise<Server> {
    for (const id of ids) await this.start(id, ids);
    await this.until(() => ids.every((id) => this.servers.get(id)!.node.status.caughtUp));
    return this.servers.get(this.servers.get(ids[0]!)!.node.status.leader!)!;
  }

  async until(isDone: () => boolean): Promise<void> {
    for (let ms = 0; ms < 20_000 && !isDone(); ms++) await this.#clock.pass(1);
    expect(isDone()).toBe(true);
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const end = (): boolean => (isSettled = true);
    promise.then(end, end);
    await this.until(() => isSettled);
    return promise;
  }
}

let cluster = new Cluster();

afterEach(async () => {
  const { servers, failures } = cluster;
  cluster = new Cluster();
  for (const { node } of servers.values()) await node.stop({ graceful: false });
  expect(failures).toEqual([]);
});

function changeOf({ node }: Server, voters: number[], ids: number[], removed: number[] = []): MemberChange {
  const members = ids.map((id) => ({ id, address: `db${id}:7001`, wantsVote: true }));
  return { basedOn: node.status.members?.zxid ?? ZXID_ZERO, voters, members, removed };
}

function change(leader: Server, voters: number[], ids: number[], removed?: number[]) {
  return cluster.settle(leader.node.changeMembers(changeOf(leader, voters, ids, removed)));
}

function write({ node }: Server): Promise<ProposalOutcome<number>> {
  return new Promise((resolve) => node.propose(Uint8Array.of(1), resolve));
}

function counts(leader: Server, ...ids: number[]): boolean {
  return ids.every((id) => leader.node.status.peers.some((peer) => peer.id === id && peer.counts));
}

describe('changeMembers', () => {
  it('adds servers that start without voters, and resolves with the final list', async () => {
    const leader = await cluster.bootstrap(1);
    await write(leader);
    expect(leader.node.status.members).toBeUndefined();
    const [joiner] = [await cluster.start(2, []), await cluster.start(3, [])];
    await cluster.until(() => counts(leader, 2, 3));
    const zxid = await change(leader, [1, 2, 3], [1, 2, 3]);
    const final = { zxid, list: { voters: [[1, 2, 3]], highestId: 3 } };
    expect(leader.node.status).toMatchObject({ members: { ...final, isCommitted: true }, appliedMembers: final });
    await cluster.until(() => joiner.statuses.at(-1)?.appliedMembers?.zxid.counter === zxid.counter);
    const seen = leader.statuses.map(({ members }) => JSON.stringify([members?.list.voters, members?.isCommitted]));
    expect([...new Set(seen)]).toEqual([
      '[null,null]',
      '[[[1],[1,2,3]],false]',
      '[[[1,2,3]],false]',
      '[[[1,2,3]],true]',
    ]);
    expect([leader.machine.count, joiner.machine.count]).toEqual([1, 1]);
  });

  it('resolves on a leader that removes itself, which then transfers leadership', async () => {
    const leader = await cluster.bootstrap(1, 2, 3);
    const id = leader.node.status.leader!;
    const others = [1, 2, 3].filter((other) => other !== id);
    await change(leader, others, [1, 2, 3], [id]);
    expect(leader.node.status.members?.list.members.map((member) => member.id)).toEqual(others);
    await cluster.until(() => others.includes(leader.node.status.leader ?? 0));
  });

  it('rejects without effect on a follower, for a stale list, and for invalid members', async () => {
    const leader = await cluster.bootstrap(1, 2);
    const follower = [...cluster.servers.values()].find((server) => server !== leader)!;
    const stale = changeOf(leader, [1, 2], [1, 2, 3]);
    const zxid = await change(leader, [1, 2], [1, 2]);
    const valid = changeOf(leader, [1, 2], [1, 2]);
    const address = 'x'.repeat(513);
    const requests = [
      ['notLeader', follower, valid],
      ['changeInProgress', leader, stale],
      ['invalidChange', leader, { ...valid, voters: [] }],
      ['invalidChange', leader, { ...valid, members: valid.members.map((member) => ({ ...member, address })) }],
      ['newVotersUnavailable', leader, changeOf(leader, [3], [1, 2, 3])],
    ] as const;
    for (const [code, { node }, request] of requests) {
      await expect(cluster.settle(node.changeMembers(request))).rejects.toMatchObject({ code, outcome: 'refused' });
    }
    expect(leader.node.status.members?.zxid).toEqual(zxid);
  });

  it('reports an unknown outcome on an isolated leader, whose list is truncated when it rejoins', async () => {
    const leader = await cluster.bootstrap(1, 2, 3);
    const id = leader.node.status.leader!;
    const changing = leader.node.changeMembers(changeOf(leader, [1, 2, 3], [1, 2, 3, 4]));
    // Isolate the leader just as it sends the members block, so that no follower receives it.
    const transport = cluster.network.peer(id, id)!;
    const send = transport.send.bind(transport);
    transport.send = (to, message) => {
      if (message.kind === 'append' && message.blocks.some(({ members }) => members)) cluster.network.isolate(id);
      send(to, message);
    };
    await expect(cluster.settle(changing)).rejects.toMatchObject({ code: 'interrupted', outcome: 'unknown' });
    expect(leader.statuses.at(-1)?.members?.isCommitted).toBe(false);
    await cluster.until(() =>
      [...cluster.servers.values()].some(({ node }) => node.status.serving && node.status.epoch > 1),
    );
    cluster.network.mendAll();
    await cluster.until(() => leader.statuses.at(-1)?.members === undefined);
  });

  it('rejects its pending requests when the node stops', async () => {
    const leader = await cluster.bootstrap(1, 2);
    const outcomeOf = () =>
      leader.node.changeMembers(changeOf(leader, [1, 2], [1, 2])).catch((error: unknown) => error);
    const started = outcomeOf();
    await nextIteration();
    const queued = outcomeOf();
    await leader.node.stop({ graceful: false });
    expect(await Promise.all([started, queued, outcomeOf()])).toMatchObject([
      { outcome: 'unknown' },
      { code: 'leaving', outcome: 'refused' },
      { code: 'leaving', outcome: 'refused' },
    ]);
  });
});

describe('the member list', () => {
  it('reaches a joining server in a snapshot, and survives its restart', async () => {
    const leader = await cluster.bootstrap(1);
    const zxid = await change(leader, [1], [1, 2]);
    await write(leader);
    await cluster.settle(leader.node.copySource.takeSnapshot(() => undefined));
    expect(await leader.store.read(ZXID_ZERO, 1)).toEqual({ kind: 'gone' });
    const copy = await leader.node.copySource.openSnapshot();
    expect(copy).toMatchObject({ memberList: { zxid }, sizeBytes: 1 });

    const joiner = await cluster.start(2, []);
    await cluster.until(() => joiner.node.status.caughtUp);
    expect(joiner.statuses.at(-1)).toMatchObject({ members: { zxid }, appliedMembers: { zxid } });
    await joiner.node.stop({ graceful: false });
    const restarted = await cluster.start(2, [], joiner.store);
    expect(restarted.node.status).toMatchObject({ members: { zxid, isCommitted: true }, appliedMembers: { zxid } });
    expect(restarted.machine.count).toBe(1);
  });

  it.each(['block', 'snapshot'])('in a %s stops a server whose log store cannot store member lists', async (way) => {
    const leader = await cluster.bootstrap(1);
    await change(leader, [1], [1, 2]);
    await write(leader);
    if (way === 'snapshot') await cluster.settle(leader.node.copySource.takeSnapshot(() => undefined));
    const { store } = await cluster.start(2, [], new OldStore());
    await cluster.until(() => cluster.failures.length > 0);
    expect(cluster.failures.splice(0).map(String)).toEqual([expect.stringContaining('cannot store member lists')]);
    expect((await store.open()).memberLists).toBeUndefined();
  });

  it('is never created on a log store without support for it, which still accepts writes', async () => {
    const leader = await cluster.start(1, [1], new OldStore());
    await cluster.until(() => leader.node.status.caughtUp);
    await expect(change(leader, [1], [1, 2])).rejects.toMatchObject({ code: 'unsupportedStore' });
    expect(await write(leader)).toEqual({ kind: 'applied', result: 1 });
  });
});

describe('transferLeadership', () => {
  it('applies or rejects every write, and needs no timeout', async () => {
    const leader = await cluster.bootstrap(1, 2, 3);
    const successor = (leader.node.status.leader! % 3) + 1;
    const next = cluster.servers.get(successor)!;
    const writes = [write(leader)];
    const transfer = leader.node.transferLeadership(successor);
    // The clock does not advance from here on.
    for (let turn = 0; turn < 200 && leader.node.status.leader !== successor; turn++) {
      writes.push(write(leader));
      await nextIteration();
    }
    expect([leader.node.status.leader, await transfer]).toEqual([successor, successor]);
    const kinds = (await Promise.all(writes)).map(({ kind }) => kind);
    expect(new Set(kinds)).toEqual(new Set(['applied', 'refused']));
    const applied = kinds.filter((kind) => kind === 'applied').length;
    expect(await write(next)).toEqual({ kind: 'applied', result: applied + 1 });
  });

  it('rejects a leadership transfer to a server that is not a voter', async () => {
    const { node } = await cluster.bootstrap(1);
    await expect(node.transferLeadership(2)).rejects.toThrow(
      'The leadership transfer was rejected: the successor is not a voter. Choose a voter.',
    );
  });
});

it('silentMs reports how long a peer has been silent, on the leader only', async () => {
  const leader = await cluster.bootstrap(1, 2, 3);
  const silent = (leader.node.status.leader! % 3) + 1;
  cluster.network.isolate(silent);
  await cluster.until(() => leader.node.silentMs(silent)! >= 1_000);
  expect(leader.node.silentMs((silent % 3) + 1)).toBeLessThan(200);
  expect(cluster.servers.get(silent)!.node.silentMs(1)).toBeUndefined();
});
