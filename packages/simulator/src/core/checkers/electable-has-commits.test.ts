import { endOf, ZXID_ZERO, type Block, type ServerId } from '@zkl/consensus';
import { describe, expect, it } from 'vitest';
import { CoreCluster } from '../cluster.ts';
import { drawSettings } from '../settings.ts';
import { electableHasCommits } from './electable-has-commits.ts';

function blockAfter(prev: Block | undefined, epoch: number, voters?: ServerId[][]): Block {
  const end = prev === undefined ? ZXID_ZERO : endOf(prev);
  const members = [1, 2, 3, 4, 5].map((id) => ({ id, address: `server-${id}`, wantsVote: true }));
  return {
    epoch,
    leader: 1,
    firstCounter: end.epoch === epoch ? end.counter + 1 : 1,
    count: 1,
    prevEpoch: end.epoch,
    prevCounter: end.counter,
    committedEpoch: 0,
    committedCounter: 0,
    timeMs: 0,
    payload: new Uint8Array(0),
    members: voters && { voters, members, removed: [], highestId: 5 },
    record: undefined,
  };
}

/** Stopped servers, each with an adopted epoch and a log. All of them are initial members. */
function clusterOf(...disks: readonly (readonly [epoch: number, ...log: Block[]])[]) {
  const cluster = new CoreCluster(drawSettings(1, { servers: disks.length, members: false }), []);
  const checker = electableHasCommits(cluster);
  for (const [index, [epoch, ...blocks]] of disks.entries()) {
    const server = cluster.servers[index]!;
    Object.assign(server.disk, { accepted: epoch, current: epoch, blocks });
    for (const block of blocks) checker.onProposed!(server, block);
  }
  const server = (id: ServerId) => cluster.servers[id - 1]!;
  return { checker, server, commit: (block: Block) => checker.onCommitted!(server(1), endOf(block)) };
}

const A = blockAfter(undefined, 1);
const B = blockAfter(A, 1);

describe('the checker that every electable server has every commit', () => {
  it('accepts a minority that lags', () => {
    expect(() => clusterOf([1, A, B], [1, A, B], [1, A]).commit(B)).not.toThrow();
  });

  it('names the candidate and its voters if a majority lacks a commit', () => {
    expect(() => clusterOf([1, A, B], [1, A], [1]).commit(B)).toThrow(
      'electable-has-commits: [2 3] could elect server 2 (epoch 1, log 0x100000001), which lacks the committed 0x100000002',
    );
  });

  it('reports a block that is on a majority, if a later epoch without it would win', () => {
    expect(() => clusterOf([3, A, B], [1, A, B], [2, A]).commit(B)).toThrow('[2 3] could elect server 3');
    expect(() => clusterOf([3, A, B], [3, A, B], [2, A]).commit(B)).not.toThrow();
  });

  it('does not take a higher zxid for proof that a log has the commit', () => {
    expect(() => clusterOf([3, A, B], [1, A, B], [2, A, blockAfter(A, 2)]).commit(B)).toThrow('elect server 3');
    expect(() => clusterOf([3, A, B], [1, A, B], [2, A, B, blockAfter(B, 2)]).commit(B)).not.toThrow();
  });

  it.each(['onDurable', 'onStart'] as const)('reports a disk that drops a commit later, in %s', (hook) => {
    const { checker, server, commit } = clusterOf([1, A, B], [1, A, B], [1, A]);
    commit(B);
    // A follower reports an older commit point.
    commit(A);
    server(2).disk.blocks.pop();
    expect(() => checker[hook]!(server(2), [])).toThrow('lacks the committed 0x100000002');
  });

  it('ignores the vote of a lost disk, and of a damaged one until it is repaired', () => {
    const lost = clusterOf([1, A, B], [1, A, B], [1, A]);
    lost.server(2).loseDisk();
    expect(() => lost.commit(B)).not.toThrow();
    const damaged = clusterOf([1, A, B], [1, A, B], [1, A]);
    damaged.server(2).damageDisk(1);
    expect(() => damaged.commit(B)).not.toThrow();
    damaged.server(2).disk.damaged = false;
    expect(() => damaged.commit(B)).toThrow('[2 3] could elect');
  });

  it('counts an initial member that has only promised, but not at the limit of a bootstrap', () => {
    const { server, commit } = clusterOf([0], [1], [1, A], [1, A], [0]);
    server(1).disk.accepted = server(5).disk.accepted = 1;
    expect(() => commit(A)).toThrow('[1 2 5] could elect server 2');
    server(1).loseDisk();
    server(1).disk.accepted = 1;
    expect(() => commit(A)).not.toThrow();
  });

  it("counts votes by the last member list in the candidate's log", () => {
    const joint = blockAfter(A, 1, [
      [1, 2, 3, 4, 5],
      [1, 2, 3],
    ]);
    const final = blockAfter(joint, 1, [[1, 2, 3]]);
    const write = blockAfter(final, 1);
    const all = [1, A, joint, final, write] as const;
    // Servers 3 to 5 are a majority of the old voters, but server 3 knows the new ones.
    expect(() => clusterOf(all, all, [1, A, joint], [1, A], [1, A]).commit(write)).not.toThrow();
    expect(() => clusterOf(all, all, [1, A], [1, A], [1, A]).commit(write)).toThrow('[3 4 5] could elect');
    expect(() => clusterOf(all, [1, A, joint, final], [1, A], all, all).commit(write)).toThrow('[2 3] could elect');
  });

  it('takes a restored backup for committed', () => {
    const { checker, server } = clusterOf([0], [0], [0]);
    checker.onBackupRestored!(server(1), blockAfter(undefined, 100, [[1]]));
    expect(() => checker.onStart!(server(2))).not.toThrow();
    server(2).disk.accepted = server(3).disk.accepted = 1;
    expect(() => checker.onStart!(server(2))).toThrow('[2 3] could elect');
  });
});
