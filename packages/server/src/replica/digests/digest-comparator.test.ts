import { describe, expect, it } from 'vitest';
import { Membership } from '../membership.ts';
import { logList, memberListOf } from '../../testing/test-member-lists.ts';
import { DigestComparator, type ResyncOrder, type ComparedPeer } from './digest-comparator.ts';

const RIGHT = 'aaaaaaaaaaaaaaaa';
const WRONG = 'bbbbbbbbbbbbbbbb';
const OTHER = 'cccccccccccccccc';

const membersOf = (size: number): Membership =>
  new Membership(1, new Map(Array.from({ length: size }, (_, i) => [i + 1, { host: 'localhost', port: i }])));

/** A leader with id 1 and its peers, whose states are given by id. */
class Cluster {
  readonly judge: DigestComparator;
  readonly members: number;
  readonly membership: Membership;
  states: Record<number, string | undefined>;
  guests: readonly number[] = [];
  /** The servers whose state is no witness. */
  copies: readonly number[] = [];
  #counter = 0;

  constructor(members: number, states: Record<number, string | undefined>) {
    this.members = members;
    this.membership = membersOf(members);
    const isWitness = (): boolean => !this.copies.includes(1);
    this.judge = new DigestComparator(this.membership, {
      get isWitness() {
        return isWitness();
      },
    });
    this.states = states;
  }

  /** One turn: all that are there answer what they were asked last. */
  turn(): ResyncOrder | undefined {
    const ids = Object.keys(this.states)
      .map(Number)
      .filter((id) => id !== 1);
    const { point } = this.judge;
    if (point !== undefined) {
      for (const id of ids)
        this.judge.onAnswer(id, { zxid: point.zxid, digest: this.states[id], isWitness: !this.copies.includes(id) });
    }
    const peers: ComparedPeer[] = ids.map((id) => ({ id, counts: !this.guests.includes(id) }));
    this.#counter += 1;
    return this.judge.step(peers, () => ({ zxid: { epoch: 1, counter: this.#counter }, digest: this.states[1]! }));
  }

  /** Who is told within so many turns. */
  told(turns: number): number[] {
    return Array.from({ length: turns }, () => this.turn()?.to).filter((to) => to !== undefined);
  }

  verdicts(): Record<number, string> {
    return Object.fromEntries(this.judge.result.verdicts);
  }
}

describe('DigestComparator', () => {
  it('tells nobody when all agree', () => {
    const cluster = new Cluster(3, { 1: RIGHT, 2: RIGHT, 3: RIGHT });
    expect(cluster.told(10)).toEqual([]);
    expect(cluster.verdicts()).toEqual({ 1: 'agrees', 2: 'agrees', 3: 'agrees' });
  });

  it('ignores an answer that arrives after its round has ended', () => {
    const cluster = new Cluster(3, { 1: 'a', 2: 'a', 3: 'a' });
    cluster.turn();
    const { zxid } = cluster.judge.point!;
    cluster.turn();
    cluster.judge.onAnswer(3, { zxid, digest: 'earlier', isWitness: true });
    cluster.judge.onAnswer(2, { ...cluster.judge.point!, isWitness: true });
    const peers = [2, 3].map((id) => ({ id, counts: true }));
    cluster.judge.step(peers, () => undefined);
    expect(cluster.verdicts()).toEqual({ 1: 'agrees', 2: 'agrees', 3: 'agrees' });
  });

  it('tells one that differs from a majority, once it has differed twice, with the proof', () => {
    const cluster = new Cluster(3, { 1: RIGHT, 2: RIGHT, 3: WRONG });
    expect(cluster.turn()).toBeUndefined();
    expect(cluster.turn()).toBeUndefined();
    expect(cluster.verdicts()).toEqual({ 1: 'agrees', 2: 'agrees', 3: 'differs' });
    expect(cluster.turn()).toMatchObject({ to: 3, point: { digest: RIGHT }, agreeing: [1, 2] });
  });

  it('has no verdict on a server between its resync order and its next digest', () => {
    const cluster = new Cluster(3, { 1: RIGHT, 2: RIGHT, 3: WRONG });
    expect(cluster.told(3)).toEqual([3]);
    expect(cluster.verdicts()).toEqual({ 1: 'agrees', 2: 'agrees' });
    cluster.turn();
    expect(cluster.verdicts()).toEqual({ 1: 'agrees', 2: 'agrees', 3: 'differs' });
  });

  it('has the leader begin anew when both followers differ from it, and nobody else', () => {
    const cluster = new Cluster(3, { 1: WRONG, 2: RIGHT, 3: RIGHT });
    expect(cluster.told(10)).toEqual([1]);
    // Others that are wrong would be brought up by the wrong one.
    expect(new Cluster(5, { 1: WRONG, 2: WRONG, 3: RIGHT, 4: RIGHT, 5: RIGHT }).told(10)).toEqual([1]);
  });

  it.each([
    ['of two servers', 2, { 1: RIGHT, 2: WRONG }],
    ['of three, when the third is away', 3, { 1: RIGHT, 2: WRONG }],
    ['of three that all differ', 3, { 1: RIGHT, 2: WRONG, 3: OTHER }],
    ['of four in two halves', 4, { 1: RIGHT, 2: RIGHT, 3: WRONG, 4: WRONG }],
  ])('tells nobody without a majority: %s', (_name, members, states) => {
    const cluster = new Cluster(members, states);
    expect(cluster.told(30)).toEqual([]);
    expect(new Set(Object.values(cluster.verdicts()))).toEqual(new Set(['undecided']));
  });

  it('tells the second of two when the first agrees again', () => {
    const cluster = new Cluster(5, { 1: RIGHT, 2: RIGHT, 3: RIGHT, 4: WRONG, 5: WRONG });
    expect(cluster.told(10)).toEqual([4]);
    cluster.states = { 1: RIGHT, 2: RIGHT, 3: RIGHT, 5: WRONG };
    expect(cluster.told(10)).toEqual([]);
    cluster.states = { 1: RIGHT, 2: RIGHT, 3: RIGHT, 4: RIGHT, 5: WRONG };
    cluster.guests = [4];
    expect(cluster.told(10)).toEqual([]);
    cluster.guests = [];
    expect(cluster.told(10)).toEqual([5]);
  });

  describe('after a change of leader, of which the new one knows nothing', () => {
    const RIGHT_BUT_5 = { 1: RIGHT, 2: RIGHT, 3: RIGHT, 5: WRONG };

    it('tells nobody while another one is brought up', () => {
      const cluster = new Cluster(5, { ...RIGHT_BUT_5, 4: RIGHT });
      cluster.guests = [4];
      expect(cluster.told(1_000)).toEqual([]);
      cluster.guests = [];
      expect(cluster.told(5)).toEqual([5]);
    });

    it('tells nobody while one that is away may be about to begin anew, for ten minutes', () => {
      const cluster = new Cluster(5, RIGHT_BUT_5);
      expect(cluster.told(600)).toEqual([]);
      expect(cluster.told(5)).toEqual([5]);
    });

    it('tells nobody while one does not say what state it has: it may have been told', () => {
      const cluster = new Cluster(5, { ...RIGHT_BUT_5, 4: undefined });
      expect(cluster.told(100)).toEqual([]);
      cluster.states = { ...RIGHT_BUT_5, 4: RIGHT };
      expect(cluster.told(5)).toEqual([5]);
    });

    it('leaves the lead when its own state is wrong, and keeps its data until the other one is back', () => {
      const cluster = new Cluster(5, { 1: WRONG, 2: RIGHT, 3: RIGHT, 5: RIGHT });
      const orders = Array.from({ length: 100 }, () => cluster.turn()).filter((order) => order !== undefined);
      expect(orders).toMatchObject([{ to: 1, setAside: false }]);
      cluster.states = { ...cluster.states, 4: RIGHT };
      expect(Array.from({ length: 3 }, () => cluster.turn())).toContainEqual(
        expect.objectContaining({ to: 1, setAside: true }),
      );
    });
  });

  it('leaves one alone that differs again soon after, and names it', () => {
    const cluster = new Cluster(3, { 1: RIGHT, 2: RIGHT, 3: WRONG });
    expect(cluster.told(5)).toEqual([3]);
    cluster.guests = [3];
    expect(cluster.told(5)).toEqual([]);
    cluster.guests = [];
    cluster.states[3] = RIGHT;
    expect(cluster.told(5)).toEqual([]);
    cluster.states[3] = WRONG;
    expect(cluster.told(100)).toEqual([]);
    expect(cluster.judge.result.divergedAgain).toEqual([3]);
    // After ten minutes it has another chance.
    expect(cluster.told(600)).toContain(3);
  });

  it('does so, too, when that one never agreed in between', () => {
    const cluster = new Cluster(5, { 1: RIGHT, 2: RIGHT, 3: RIGHT, 4: WRONG, 5: RIGHT });
    expect(cluster.told(5)).toEqual([4]);
    cluster.guests = [4];
    expect(cluster.told(5)).toEqual([]);
    cluster.guests = [];
    expect(cluster.told(100)).toEqual([]);
    expect(cluster.judge.result.divergedAgain).toEqual([4]);
    // It does not keep others from being mended.
    cluster.states[5] = OTHER;
    expect(cluster.told(10)).toEqual([5]);
  });

  it('tells one again that did not begin anew', () => {
    const cluster = new Cluster(3, { 1: RIGHT, 2: RIGHT, 3: WRONG });
    expect(cluster.told(60)).toEqual([3, 3, 3]);
    expect(cluster.judge.result.divergedAgain).toEqual([]);
  });

  it('gives no vote to one that is brought up, nor to one that does not know its state', () => {
    const cluster = new Cluster(3, { 1: RIGHT, 2: WRONG, 3: RIGHT });
    cluster.guests = [3];
    expect(cluster.told(10)).toEqual([]);
    expect(new Cluster(3, { 1: RIGHT, 2: WRONG, 3: undefined }).told(10)).toEqual([]);
  });

  it('takes no second word for its own state from one that it brought up meanwhile', () => {
    const cluster = new Cluster(3, { 1: WRONG, 2: RIGHT });
    expect(cluster.told(5)).toEqual([]);
    // It was empty, and has the wrong state from the leader.
    cluster.states[3] = WRONG;
    cluster.guests = cluster.copies = [3];
    expect(cluster.told(5)).toEqual([]);
    cluster.guests = [];
    expect(cluster.told(50)).toEqual([]);
    expect(cluster.verdicts()).toMatchObject({ 1: 'undecided', 2: 'undecided' });
  });

  it.each<[string, number, Record<number, string>, number[]]>([
    ['of the leader', 3, { 1: WRONG, 2: RIGHT, 3: WRONG }, [3]],
    ['that leads', 3, { 1: WRONG, 2: RIGHT, 3: WRONG }, [1]],
    ['of an earlier leader', 3, { 1: RIGHT, 2: WRONG, 3: WRONG }, [3]],
    ['of a copy', 5, { 1: WRONG, 2: WRONG, 3: WRONG, 4: RIGHT, 5: RIGHT }, [1, 2]],
  ])('neither counts nor confirms a copy %s', (_name, members, states, copies) => {
    const cluster = new Cluster(members, states);
    cluster.copies = copies;
    expect(cluster.told(30)).toEqual([]);
    expect(new Set(Object.values(cluster.verdicts()))).toEqual(new Set(['undecided']));
    expect(cluster.judge.result.unconfirmed).toEqual([]);
  });

  it.each<[string, number, Record<number, string>, number[], number[]]>([
    ['a quorum of witnesses agrees', 5, { 1: RIGHT, 2: RIGHT, 3: RIGHT, 4: RIGHT, 5: WRONG }, [4, 5], [4]],
    ['all members agree', 3, { 1: RIGHT, 2: RIGHT, 3: RIGHT }, [1, 2, 3], [1, 2, 3]],
    ['no absent member could disagree', 3, { 1: RIGHT, 2: RIGHT }, [2], []],
  ])('confirms copies only if %s', (_name, members, states, copies, confirmed) => {
    const cluster = new Cluster(members, states);
    cluster.copies = copies;
    cluster.told(2);
    expect(cluster.judge.result.unconfirmed).toEqual(confirmed);
  });

  it('repairs a copy that differs from a quorum of witnesses', () => {
    const cluster = new Cluster(3, { 1: RIGHT, 2: RIGHT, 3: WRONG });
    cluster.copies = [3];
    expect(cluster.told(5)).toEqual([3]);
  });

  it('goes on after a while without one that does not answer', () => {
    const judge = new DigestComparator(membersOf(3), { isWitness: true });
    const peers = [2, 3].map((id) => ({ id, counts: true }));
    const points: number[] = [];
    for (let turn = 0; turn < 25; turn += 1) {
      const { point } = judge;
      if (point !== undefined) judge.onAnswer(2, { zxid: point.zxid, digest: RIGHT, isWitness: true });
      judge.step(peers, () => ({ zxid: { epoch: 1, counter: turn }, digest: RIGHT }));
      points.push(judge.point!.zxid.counter);
    }
    expect(new Set(points)).toEqual(new Set([0, 10, 20]));
    expect(judge.result.verdicts.get(2)).toBe('agrees');
  });
});

describe('DigestComparator with observers', () => {
  function withObservers(voters: number[], observers: number[], states: Cluster['states']): Cluster {
    const cluster = new Cluster(1, states);
    logList(cluster.membership, memberListOf([voters], observers));
    return cluster;
  }

  it.each<[string, Cluster['states'], number[]]>([
    ['a voter is lost, and another is a copy', { 1: RIGHT, 2: RIGHT, 4: RIGHT, 5: WRONG }, [1, 2, 4]],
    ['a voter differs', { 1: RIGHT, 2: RIGHT, 3: WRONG, 4: RIGHT }, []],
    ['only a minority of the voters answers', { 1: RIGHT, 4: RIGHT }, []],
  ])('finds who may be promoted when %s', (_name, states, undisputed) => {
    const cluster = withObservers([1, 2, 3], [4, 5], states);
    cluster.copies = [2, 4];
    cluster.told(2);
    expect(cluster.judge.result.undisputed).toEqual(undisputed);
  });

  it('does not let observers outvote the only voter', () => {
    expect(withObservers([1], [2, 3], { 1: RIGHT, 2: WRONG, 3: WRONG }).told(5)).toEqual([2]);
  });

  it('does not let a wrong leader and its observers outvote two voters', () => {
    const cluster = withObservers([1, 2, 3], [4, 5], { 1: WRONG, 2: RIGHT, 3: RIGHT, 4: WRONG, 5: WRONG });
    expect(cluster.told(5)).toEqual([1]);
  });

  it('repairs a voter while one observer is away and another resyncs', () => {
    const cluster = withObservers([1, 2, 3], [4, 5], { 1: RIGHT, 2: RIGHT, 3: RIGHT, 4: WRONG });
    expect(cluster.told(5)).toEqual([4]);
    cluster.states = { 1: RIGHT, 2: RIGHT, 3: WRONG };
    expect(cluster.told(5)).toEqual([3]);
  });

  it('reports no divergence when only an observer differs and no quorum answers', () => {
    const cluster = withObservers([1, 2, 3], [4], { 1: RIGHT, 4: WRONG });
    cluster.told(5);
    expect(cluster.verdicts()).toEqual({ 1: 'unknown', 4: 'unknown' });
  });

  it('orders nothing during a membership change', () => {
    const cluster = withObservers([1, 2, 3], [4], { 1: RIGHT, 2: RIGHT, 3: WRONG, 4: RIGHT });
    logList(
      cluster.membership,
      memberListOf([
        [1, 2, 3],
        [1, 2, 4],
      ]),
    );
    expect(cluster.told(5)).toEqual([]);
    logList(cluster.membership, memberListOf([[1, 2, 4]], [3]));
    expect(cluster.told(5)).toEqual([3]);
  });
});
