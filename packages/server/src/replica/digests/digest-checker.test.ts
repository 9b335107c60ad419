import type { Block, NodeStatus, ServerId, Zxid } from '@zkl/consensus';
import { describe, expect, it } from 'vitest';
import { Membership } from '../membership.ts';
import type { ResyncOptions } from '../resync.ts';
import { silentLogger } from '../../base/logging/logger.ts';
import type { DigestMessage } from '../../peer/messages/digest-codec.ts';
import { DigestRing } from './digest-ring.ts';
import { DigestChecker, type StateMemory } from './digest-checker.ts';
import { Witness } from './independent-state-flag.ts';

const WRITES_A_BLOCK = 10;

function block(firstCounter: number): Block {
  return { epoch: 1, firstCounter, count: WRITES_A_BLOCK } as Block;
}

/** A server of three, whose state is a number. */
class Server {
  readonly id: ServerId;
  readonly memory: StateMemory = { verdict: 'unknown' };
  readonly begun: ResyncOptions[] = [];
  readonly durable: Zxid[] = [];
  divergedIn: number | undefined;
  readonly ring = new DigestRing();
  readonly marks: DigestChecker;
  readonly witness = new Witness({});
  state = 0;
  leader = 1;
  epoch = 1;

  constructor(id: ServerId, cluster: Map<ServerId, Server>) {
    this.id = id;
    this.marks = new DigestChecker({
      membership: new Membership(id, new Map([1, 2, 3].map((port) => [port, { host: 'localhost', port }]))),
      ring: this.ring,
      witness: this.witness,
      memory: this.memory,
      logger: silentLogger,
      status: () => this.#status(cluster),
      send: (to, word) => cluster.get(to)?.marks.onMessage(id, word),
      sendReport: (to, point, isWitness) => cluster.get(to)?.marks.onReport(id, point, isWitness),
      sendConfirmed: (to, point) => cluster.get(to)?.marks.onConfirmed(id, point),
      onDurable: (_leader, _epoch, durable) => this.durable.push(durable),
      onDiverged: (epoch) => (this.divergedIn = epoch),
      resync: (options) => this.begun.push(options),
    });
    cluster.set(id, this);
  }

  apply(firstCounter: number): void {
    this.state += 1;
    const { state } = this;
    this.ring.onApplied(block(firstCounter), () => ({ a: state, b: 0 }));
  }

  #status(cluster: Map<ServerId, Server>): NodeStatus {
    const role = this.leader === this.id ? 'leading' : 'following';
    const peers = [...cluster.keys()].filter((id) => id !== this.id).map((id) => ({ id, synced: true, counts: true }));
    const { epoch, leader } = this;
    return { role, caughtUp: true, epoch, leader, durable: { epoch, counter: 7 }, peers } as unknown as NodeStatus;
  }
}

function start(areWitnesses = true): {
  servers: [Server, Server, Server];
  run: (turns: number, blocksATurn: number) => void;
} {
  const cluster = new Map<ServerId, Server>();
  const servers: [Server, Server, Server] = [new Server(1, cluster), new Server(2, cluster), new Server(3, cluster)];
  if (areWitnesses) for (const { witness } of servers) witness.confirm();
  let counter = 1;
  const run = (turns: number, blocksATurn: number): void => {
    for (let turn = 0; turn < turns; turn += 1) {
      for (let each = 0; each < blocksATurn; each += 1, counter += WRITES_A_BLOCK) {
        // Followers learn later what is committed.
        for (const server of servers) server.apply(counter);
      }
      for (let ping = 0; ping < 2; ping += 1) for (const server of servers) server.marks.onPing();
    }
  };
  return { servers, run };
}

describe('DigestChecker', () => {
  it.each([0, 1, 5_000])('finds the one whose state differs, at %i blocks a turn', (blocks) => {
    const { servers, run } = start();
    run(2, 1);
    servers[2].state += 1;
    run(1, 1);
    run(5, blocks);
    expect(servers.map(({ begun }) => begun.length > 0)).toEqual([false, false, true]);
    expect(servers[2].begun[0]).toMatchObject({
      setAside: true,
      damage: expect.stringContaining('servers 1, 2') as string,
    });
    expect(servers.map(({ memory }) => memory.verdict)).toEqual(['agrees', 'agrees', 'differs']);
    expect(servers.map(({ divergedIn }) => divergedIn)).toEqual([undefined, undefined, 1]);
  });

  it('has a leader begin anew whose state differs', () => {
    const { servers, run } = start();
    servers[0].state += 1;
    run(5, 1);
    expect(servers.map(({ begun }) => begun.length > 0)).toEqual([true, false, false]);
  });

  it('keeps the right state against a wrong leader and its copy', async () => {
    const { servers, run } = start();
    await servers[2].marks.beforeSnapshot();
    servers[0].state = servers[2].state = 7;
    run(10, 1);
    expect(servers.flatMap(({ begun }) => begun)).toEqual([]);
    expect(servers[1].memory.verdict).toBe('undecided');
  });

  it('makes copies witnesses when all agree, so that a later fault is repaired', async () => {
    const { servers, run } = start();
    for (const { marks } of servers) await marks.beforeSnapshot();
    run(3, 1);
    expect(servers.map(({ witness }) => witness.isWitness)).toEqual([true, true, true]);
    servers[1].state += 1;
    run(5, 1);
    expect(servers.map(({ begun }) => begun.length > 0)).toEqual([false, true, false]);
  });

  it('ignores the confirmation of a state that a snapshot has replaced', async () => {
    const { servers, run } = start();
    run(1, 1);
    const { marks, ring, witness } = servers[1];
    await marks.beforeSnapshot();
    marks.onConfirmed(1, ring.points[0]!);
    expect(witness.isWitness).toBe(false);
  });

  it('tells followers how far the log of their leader is durable', () => {
    const { servers, run } = start();
    run(2, 1);
    expect(servers[1].durable.at(-1)).toEqual({ epoch: 1, counter: 7 });
  });

  it('answers one that is behind when it gets there', () => {
    const { servers } = start();
    const [leader, follower] = servers;
    leader.apply(1);
    leader.marks.onPing();
    leader.marks.onPing();
    expect(follower.memory.verdict).toBe('unknown');
    for (const server of [follower, servers[2]]) server.apply(1);
    leader.marks.onPing();
    leader.marks.onPing();
    expect(follower.memory.verdict).toBe('agrees');
  });

  it('forgets the digests of its earlier term, also if it is elected again between two steps', () => {
    const { servers, run } = start();
    run(3, 1);
    expect(servers[0].marks.agreeing).toEqual([1, 2, 3]);
    for (const server of servers) server.epoch = 2;
    run(1, 1);
    expect(servers[0].marks.agreeing).toEqual([]);
  });

  it('begins anew on no order without proof, of another epoch, or of one that does not lead', () => {
    const { servers, run } = start();
    run(3, 1);
    const follower = servers[2];
    const zxid = { epoch: 1, counter: 3 * WRITES_A_BLOCK };
    const own = follower.ring.at(zxid)!;
    const order = { kind: 'resync', epoch: 1, point: { zxid, digest: 'f'.repeat(16) }, agreeing: [1, 2] } as const;
    const refused: [ServerId, DigestMessage][] = [
      [2, order],
      [1, { ...order, epoch: 2 }],
      [1, { ...order, agreeing: [1] }],
      [1, { ...order, agreeing: [1, 3] }],
      [1, { ...order, agreeing: [1, 9] }],
      [1, { ...order, point: { zxid, digest: own } }],
      [1, { ...order, point: { ...order.point, zxid: { epoch: 1, counter: 5 } } }],
    ];
    for (const [from, word] of refused) follower.marks.onMessage(from, word);
    expect(follower.begun).toEqual([]);
    follower.marks.onMessage(1, order);
    expect(follower.begun).toHaveLength(1);
  });
});
