import type { Zxid } from '@zkl/consensus';
import { ChangeView } from '@zkl/state-machine';
import { encodeCommand, type Command, type Result } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { ProposalGate } from '../leader/proposal-gate.ts';
import type { ProposalRefusal, ProposalReply } from '../../base/proposal-reply.ts';
import { TestTree, turns } from '../../testing/test-tree.ts';
import { SessionEndings } from './stepwise-session-close.ts';

/** A log that is there from leader to leader, and applies what it takes in later turns. */
class Leaders {
  readonly tree = new TestTree();
  readonly ended: Zxid[] = [];
  endings = this.#lead();
  gate = this.#gate();
  /** Proposals that are still taken. */
  room = Infinity;
  refuses = 0;
  refusal: ProposalRefusal = 'overloaded';
  /** Proposals that are accepted before the refusals begin. */
  refusesAfter = 0;
  #waiting: { operation: Uint8Array; done: (reply: ProposalReply) => void }[] = [];

  #lead(): SessionEndings {
    return new SessionEndings({
      state: this.tree.state,
      propose: (operation, done) => this.#propose(operation, done),
      onEnding: (session) => this.ended.push(session),
      togetherMax: 3,
    });
  }

  #gate(): ProposalGate {
    return new ProposalGate({
      propose: (operation, done) => this.#propose(operation, done),
      endings: this.endings,
      dataLimit: { check: () => 'fits', whilePending: (done) => done },
      isLoading: () => false,
      isLeading: () => true,
      levelGate: { refusal: () => undefined },
      isCaughtUp: () => true,
    });
  }

  #propose(operation: Uint8Array, done: (reply: ProposalReply) => void): void {
    this.refusesAfter -= 1;
    if (this.refuses > 0 && this.refusesAfter < 0) {
      this.refuses -= 1;
      return done({ kind: 'refused', reason: this.refusal });
    }
    if (this.room <= 0) return undefined;
    this.room -= 1;
    if (this.#waiting.push({ operation, done }) === 1) setImmediate(() => this.#apply());
    return undefined;
  }

  #apply(): void {
    const writes = this.#waiting;
    this.#waiting = [];
    const results = this.tree.applyBytes(1_000, ...writes.map(({ operation }) => operation));
    writes.forEach(({ done }, i) => done({ kind: 'applied', result: results[i]! }));
  }

  /** The leader is lost, with all that it had not proposed; another one leads. */
  replace(): void {
    this.endings.end();
    this.room = Infinity;
    this.endings = this.#lead();
    this.gate = this.#gate();
    this.endings.begin();
  }

  send(command: Command, session: Zxid, requestId?: number): Promise<ProposalReply> {
    const writeId = requestId === undefined ? undefined : { clientId: 'c', requestId, answeredThrough: 0 };
    const operation = encodeCommand(command, { session, writeId });
    return new Promise((resolve) => this.gate.propose(operation, resolve));
  }

  /** A session that owns so many: /e/0 is the first made. */
  open(count: number): Zxid {
    const opened = this.tree.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
    const { session } = opened[0] as Extract<Result, { kind: 'sessionOpened' }>;
    this.tree.create('/e');
    for (let i = 0; i < count; i++) {
      const command: Command = { kind: 'create', path: `/e/${i}`, data: null, mode: 'ephemeral' };
      this.tree.applyBytes(1_000, encodeCommand(command, { session }));
    }
    return session;
  }

  /** What was deleted, by zxid. */
  deletions(): string[][] {
    const { history } = this.tree;
    const view = new ChangeView();
    const byZxid = new Map<number, string[]>();
    for (let at = history.first; history.read(at, view); at++) {
      if (view.type === 'deleted') byZxid.set(view.zxid.counter, [...(byZxid.get(view.zxid.counter) ?? []), view.path]);
    }
    return [...byZxid.values()];
  }

  names(): string[] {
    const answer = this.tree.state.children('/e');
    return answer.kind === 'children' ? answer.children.map(({ name }) => name) : [];
  }
}

describe('the end of a session', () => {
  it('takes little with it in one zxid', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const session = leaders.open(3);
    expect(await leaders.send({ kind: 'sessionClose' }, session)).toMatchObject({ result: { deleted: 3 } });
    expect(leaders.deletions()).toEqual([['/e/0', '/e/1', '/e/2']]);
  });

  it('takes much in steps: the last made first, and the first made with the session', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const session = leaders.open(8);
    const closed = leaders.send({ kind: 'sessionClose' }, session, 1);
    expect(leaders.ended).toEqual([session]);
    expect(await closed).toMatchObject({ kind: 'applied', result: { kind: 'sessionClosed', deleted: 3 } });
    expect(leaders.deletions()).toEqual([['/e/7'], ['/e/6'], ['/e/5'], ['/e/4'], ['/e/3'], ['/e/0', '/e/1', '/e/2']]);
    expect(leaders.endings.size).toBe(0);
  });

  it('answers what is more than may wait without a claim', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const session = leaders.open(6);
    const set: Command = { kind: 'set', path: '/e', data: new Uint8Array(1 << 20), expectedVersion: -1 };
    const closed = leaders.send({ kind: 'sessionClose' }, session);
    const replies = await Promise.all(Array.from({ length: 17 }, () => leaders.send(set, session)));
    expect(replies.map(({ kind }) => kind)).toEqual([...Array<string>(15).fill('applied'), 'unknown', 'unknown']);
    await closed;
  });

  it('lets writes of the session wait, and gives each its true answer', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const session = leaders.open(6);
    const create: Command = { kind: 'create', path: '/e/new', data: null, mode: 'ephemeral' };
    const first = await leaders.send(create, session, 1);
    const closed = leaders.send({ kind: 'sessionClose' }, session, 2);
    const again = leaders.send(create, session, 1);
    const late = leaders.send({ ...create, path: '/e/late' }, session, 3);
    const other = leaders.send({ ...create, path: '/e/other', mode: 'persistent' }, leaders.open(0));
    expect(await other).toMatchObject({ result: { kind: 'created' } });
    expect(leaders.endings.size).toBe(1);
    await closed;
    expect(await again).toEqual(first);
    expect(await late).toMatchObject({ result: { kind: 'error', code: 'SESSION_EXPIRED' } });
    expect(leaders.names()).toEqual(['other']);
  });

  it('leaves alone what took the place of an ephemeral meanwhile', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const session = leaders.open(6);
    const closed = leaders.send({ kind: 'sessionClose' }, session);
    leaders.tree.delete('/e/5');
    leaders.tree.create('/e/5', 'of somebody else');
    expect(await closed).toMatchObject({ kind: 'applied' });
    expect(leaders.names()).toEqual(['5']);
  });

  it('leaves alone a znode that replaces an ephemeral whose deletion is proposed', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const closed = leaders.send({ kind: 'sessionClose' }, leaders.open(6));
    // The first turn applies the marker, and the deletions are applied in the second.
    await turns(1);
    expect(leaders.names()).toHaveLength(6);
    leaders.tree.delete('/e/5');
    leaders.tree.create('/e/5');
    await closed;
    expect(leaders.names()).toEqual(['5']);
  });

  it('proposes nothing more if the leader steps down while its marker is replicated', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const closed = leaders.send({ kind: 'sessionClose' }, leaders.open(6));
    leaders.endings.end();
    await turns(4);
    expect([await closed, leaders.names().length]).toEqual([{ kind: 'refused', reason: 'notLeader' }, 6]);
  });

  it('goes on through refusals of a leader that has no room', async () => {
    const leaders = new Leaders();
    leaders.endings.begin();
    const session = leaders.open(9);
    leaders.refuses = 12;
    expect(await leaders.send({ kind: 'sessionClose' }, session)).toMatchObject({ kind: 'applied' });
    expect(leaders.names()).toEqual([]);
  });

  it.each(['leaving', 'noQuorum', 'diskFull'] as const)(
    'keeps its order if any proposal gets %s',
    { tags: 'slow' },
    async (refusal) => {
      // The proposals are the marker, three deletions and the close.
      for (let refusesAfter = 0; refusesAfter < 5; refusesAfter++) {
        const leaders = Object.assign(new Leaders(), { refusal, refusesAfter, refuses: 1 });
        leaders.endings.begin();
        expect(await leaders.send({ kind: 'sessionClose' }, leaders.open(6))).toMatchObject({ kind: 'applied' });
        expect(leaders.deletions()).toEqual([['/e/5'], ['/e/4'], ['/e/3'], ['/e/0', '/e/1', '/e/2']]);
        expect([leaders.refuses, leaders.endings.size]).toEqual([0, 0]);
      }
    },
  );

  it('is brought to its end by the next leader, wherever this one was lost', { tags: 'slow' }, async () => {
    for (let room = 0; room < 12; room++) {
      const leaders = new Leaders();
      leaders.endings.begin();
      const session = leaders.open(8);
      leaders.room = room;
      const replies: ProposalReply[] = [];
      void leaders.send({ kind: 'sessionClose' }, session, 1).then((reply) => replies.push(reply));
      void leaders.send({ kind: 'set', path: '/e', data: null, expectedVersion: -1 }, session, 2).then((reply) => {
        replies.push(reply);
      });
      await turns(40);
      leaders.replace();
      await turns(60);
      // Without a note nothing was deleted: it is as if nobody had closed it.
      const isNoted = room > 0;
      expect(leaders.tree.state.session(session) === undefined).toBe(isNoted);
      expect(leaders.names().length).toBe(isNoted ? 0 : 8);
      // What was never proposed is refused, and may be sent again.
      for (const reply of replies.filter(({ kind }) => kind === 'refused')) {
        expect(reply).toEqual({ kind: 'refused', reason: 'notLeader' });
      }
      const again = await leaders.send({ kind: 'sessionClose' }, session, 1);
      expect(again).toMatchObject({ kind: 'applied' });
      expect(leaders.names()).toEqual([]);
    }
  });
});
