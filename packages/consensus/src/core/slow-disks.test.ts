import { describe, expect, it } from 'vitest';
import { Story } from '../testing/story.ts';
import type { ConsensusCore } from './consensus-core.ts';
import { DEFAULT_TICKS } from './tick-timeouts.ts';

/** The ticks in a second, with the default timing. */
const SECOND = 40;
const HUNG = Infinity;
/** The size of these servers' block cache, and their limit of unacknowledged bytes. */
const MIB = 1 << 20;

/** A cluster in which each disk needs its own number of ticks for a write. */
class Disks {
  readonly story = new Story();
  readonly #disks = new Map<number, { writeTicks: number; busyTicks: number }>();

  /** With fast disks, the server with the highest id leads at once. */
  constructor(size: number, writeTicks = 0) {
    this.story.begin(size, []);
    this.set([...this.story.cluster.servers.keys()], writeTicks);
    this.run(1);
  }

  set(ids: readonly number[], writeTicks: number): void {
    for (const id of ids) {
      this.#disks.set(id, { writeTicks, busyTicks: 0 });
      this.story.cluster.server(id).slowDisk = writeTicks > 0;
    }
  }

  core(id: number): ConsensusCore {
    return this.story.cluster.server(id).core!;
  }

  /** The servers that may have clients. */
  get serving(): number[] {
    const servers = [...this.story.cluster.servers.values()];
    return servers.filter(({ core }) => core?.status.serving && !core.withdrawn).map(({ id }) => id);
  }

  get leader(): number | undefined {
    return this.serving.find((id) => this.core(id).status.role === 'leading');
  }

  run(ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) {
      this.story.run(1);
      for (const [id, disk] of this.#disks) {
        const server = this.story.cluster.server(id);
        if (!server.hasBatches || ++disk.busyTicks < disk.writeTicks) continue;
        disk.busyTicks = 0;
        server.flush();
      }
    }
  }

  /** Plays the commands, and lets the seconds pass. */
  play(commands: string, seconds: number): void {
    expect(this.story.play(`${commands}\nsettle`)).not.toContain('fault');
    this.run(seconds * SECOND);
  }

  /** Proposes a write at each tick, and expects that exactly these servers serve throughout. */
  write(seconds: number, serving: readonly number[]): void {
    for (let tick = 0; tick < seconds * SECOND; tick++) {
      this.story.cluster.propose(this.leader!, 1);
      this.run(1);
      expect(this.serving).toEqual(serving);
    }
  }
}

describe.each([
  ['hangs', HUNG],
  ['takes 3 s', 3 * SECOND],
])('a server whose disk %s', (_name, writeTicks) => {
  it.each([
    ['leader', 3, [1, 2]],
    ['follower', 1, [2, 3]],
  ])('withdraws as %s, stays out, and returns to an idle cluster', { tags: 'slow' }, (_role, id, others) => {
    const disks = new Disks(3);
    disks.set([id], writeTicks);
    disks.play('propose 3', 1.5);
    expect(disks.core(id).withdrawn).toBe('diskFailed');
    disks.write(7, others);
    disks.play('', 15);
    expect(disks.serving).toEqual(others);
    disks.set([id], 0);
    disks.play('', 2);
    expect(disks.serving).toEqual([1, 2, 3]);
  });

  it.each([
    ['after a write has shown that', 'propose 5'],
    ['although no write has shown that', ''],
  ])('does not block an election, %s', (_when, command) => {
    const disks = new Disks(5);
    disks.set([4], writeTicks);
    disks.play(command, 2);
    disks.play('crash 5', 1);
    expect(disks.serving).toEqual([1, 2, 3]);
  });

  it('is replaced as leader even if its quorum needs it', () => {
    const disks = new Disks(3);
    disks.set([3], writeTicks);
    disks.play('cut 3 1\npropose 3', 2.5);
    expect(disks.serving).toEqual([1, 2]);
  });
});

describe('a failed disk that is only slow', () => {
  function withSlowFollower(): Disks {
    const disks = new Disks(3);
    disks.set([1], 2 * SECOND);
    disks.play('propose 3', 3);
    expect(disks.serving).toEqual([2, 3]);
    return disks;
  }

  it('serves again when the quorum needs it', () => {
    const disks = withSlowFollower();
    disks.play('crash 2\npropose 3', 4);
    disks.write(10, [1, 3]);
  });

  it('leads if it has the only complete log', () => {
    const disks = withSlowFollower();
    disks.play('crash 2\npropose 3\nsettle\ncrash 3\nstart 2', 12);
    expect(disks.leader).toBe(1);
  });

  it('declines a leadership transfer', () => {
    const disks = withSlowFollower();
    disks.play('transfer 3 1', 1);
    expect(disks.leader).toBe(3);
  });
});

it('a follower with a hung disk stops collecting blocks at the limit of unacknowledged bytes', () => {
  const disks = new Disks(3);
  disks.set([1], HUNG);
  disks.story.cluster.propose(3, 1, MIB);
  disks.play('', 2);
  const { last } = disks.core(1);
  disks.write(1, [2, 3]);
  expect(disks.core(1).last).toEqual(last);
});

it.each([
  ['a follower', 1, ''],
  ['a follower that has reconnected', 1, 'cut 1 3\nmend 1 3'],
  ['the former leader', 3, ''],
])('reads continue if the quorum needs %s with a hung disk, and writes wait', (_who, id, commands) => {
  const disks = new Disks(3);
  disks.set([id], HUNG);
  disks.play('propose 3', 15);
  disks.play(commands, 1);
  const leader = disks.leader!;
  const { committed } = disks.core(leader);
  disks.play(`crash ${6 - id - leader}\npropose ${leader}`, 70);
  expect(disks.story.play(`read ${leader}\nsettle`)).toContain('is answered');
  expect(disks.core(leader).committed).toEqual(committed);
});

it('among slow disks, a leader with a hung disk stays until its backlog reaches the limit', () => {
  const disks = new Disks(3);
  disks.set([1, 2], SECOND);
  disks.set([3], HUNG);
  for (let write = 0; write < 10; write++) disks.play('propose 3', 2);
  expect(disks.serving).toEqual([1, 2, 3]);
  expect(disks.core(3).leadsWithoutDisk).toBe(true);
  disks.story.cluster.propose(3, 1, MIB);
  disks.play('', 15);
  expect(disks.serving).toEqual([1, 2]);
});

describe('a leader steps down if a quorum waits for reads of its disk', () => {
  it('to synchronize a follower (liveness seed 7200071)', () => {
    const disks = new Disks(3);
    disks.play('cut 1 3', 0);
    for (let block = 0; block < 3; block++) disks.story.cluster.propose(3, 1, MIB);
    disks.play('', 1);
    disks.set([3], 3 * SECOND);
    disks.story.cluster.server(3).readsHang = true;
    disks.play('mend 1 3\npropose 3', 2.5);
    expect(disks.serving).toEqual([1, 2]);
  });

  it('for a serving follower that is behind (liveness seed 7301573)', () => {
    const disks = new Disks(3);
    disks.play('hold 3 1', 0);
    for (let block = 0; block < 4; block++) disks.story.cluster.propose(3, 1, MIB);
    disks.play('', 0.1);
    disks.set([3], HUNG);
    disks.story.cluster.server(3).readsHang = true;
    disks.play('unhold 3 1\npropose 3', 2.5);
    expect(disks.serving).toEqual([1, 2]);
  });
});

it('a follower leaves a leader that cannot read its log for a looking voter (liveness seed 79006816)', () => {
  const disks = new Disks(3);
  disks.play('hold 3 1', 0);
  for (let block = 0; block < 4; block++) disks.story.cluster.propose(3, 1, MIB);
  disks.play('', 0.1);
  disks.set([3], HUNG);
  disks.story.cluster.server(3).readsHang = true;
  disks.play('cut 3 2\nunhold 3 1\npropose 3', 3);
  expect(disks.serving).toEqual([1, 2]);
});

it('a follower that waits for a read of the log stays with a leader that commits', () => {
  const disks = new Disks(5);
  disks.play('hold 5 1', 0);
  for (let block = 0; block < 4; block++) disks.story.cluster.propose(5, 1, MIB);
  disks.play('', 0.1);
  disks.story.cluster.server(5).readsHang = true;
  disks.play('cut 5 2\nunhold 5 1', 0);
  for (let write = 0; write < 6; write++) disks.play('propose 5', 0.5);
  expect(disks.core(1).status).toMatchObject({ role: 'following', serving: true });
});

it('a follower that lacks blocks because of its own disk stays with its leader', () => {
  const disks = new Disks(3);
  disks.set([1], HUNG);
  for (let block = 0; block < 4; block++) disks.story.cluster.propose(3, 1, MIB);
  disks.play('', 1);
  disks.play('cut 3 2', 10);
  expect(disks.story.play('read 3\nsettle')).toContain('is answered');
});

it('slow disks do not elect a leader again that keeps losing its quorum (liveness seed 79001711)', () => {
  const disks = new Disks(3);
  disks.play('isolate 3\ncut 1 2', 1);
  disks.play('rejoin 3\nmend 1 2', 1);
  expect(disks.leader).toBe(3);
  disks.set([1, 2, 3], SECOND);
  disks.play('propose 3', 2);
  disks.play('isolate 3\ncut 1 2\npropose 3', 2);
  disks.play('rejoin 3\nmend 1 2', 15);
  expect(disks.leader).toBe(2);
});

it('a server that crashes at each write does not keep slow disks from electing', () => {
  const disks = new Disks(3);
  disks.set([1, 2, 3], SECOND / 2);
  disks.play('propose 3', 1);
  for (let crash = 0; crash < 20; crash++) {
    disks.set([3], HUNG);
    disks.play('crash 3\nstart 3', 0.25);
  }
  expect(disks.serving).toEqual([1, 2]);
});

it('after an outage of all disks, the server whose disk does not recover withdraws', () => {
  const disks = new Disks(3);
  disks.set([1, 2, 3], HUNG);
  disks.play('propose 3', 10);
  disks.set([2, 3], 0);
  disks.play('', 13);
  expect(disks.serving).toEqual([2, 3]);
});

it('restarts of a follower do not end reads while a majority cannot write', () => {
  const disks = new Disks(3);
  disks.set([2, 3], HUNG);
  disks.play('propose 3', 1);
  for (let restart = 0; restart < 2; restart++) disks.play('crash 2\nstart 2', 2);
  expect(disks.serving).toEqual([1, 3]);
});

it('slow disks replace a leader with a hung disk that one of them cannot reach', () => {
  const disks = new Disks(3);
  disks.set([1, 2, 3], SECOND / 2);
  disks.play('propose 3', 1);
  disks.set([3], HUNG);
  disks.play('cut 3 1\npropose 3', 10);
  expect(disks.serving).toEqual([1, 2]);
});

it('a looking server with a hung disk does not end reads while a majority cannot write', () => {
  const disks = new Disks(3);
  disks.set([2, 3], HUNG);
  disks.play('propose 3\nsettle\ncut 2 3', 10);
  expect(disks.serving).toEqual([1, 3]);
});

it('a single stall of 1 s changes nothing', () => {
  const disks = new Disks(3);
  disks.set([3], HUNG);
  disks.write(1, [1, 2, 3]);
  disks.set([3], 0);
  disks.write(2, [1, 2, 3]);
  expect(disks.core(3).status.epoch).toBe(1);
});

it.each([2 * SECOND, HUNG])('nobody withdraws when the writes of all disks take %d ticks', (writeTicks) => {
  const disks = new Disks(3);
  for (const id of [3, 2, 1]) {
    disks.set([id], writeTicks);
    disks.write(0.5, [1, 2, 3]);
  }
  disks.write(10, [1, 2, 3]);
  expect(disks.story.play('read 1\nsettle')).toContain('is answered');
});

it('a leader stays if the other disks have failed since its last commit', () => {
  const disks = new Disks(3);
  disks.set([3], HUNG);
  disks.play('propose 3', 0.5);
  disks.set([1, 2], HUNG);
  disks.play('', 5);
  expect(disks.serving).toEqual([1, 2, 3]);
});

it('a follower whose disk is too slow for the load has no clients until it has caught up', () => {
  const disks = new Disks(3);
  disks.set([1], SECOND / 2);
  const payload = new Uint8Array(1 << 20);
  for (let ticket = 1; ticket <= 10; ticket++) {
    disks.story.cluster.server(3).input({ kind: 'propose', ticket, count: 1, payload, timeMs: 0 });
  }
  disks.play('', 3);
  expect(disks.core(1).withdrawn).toBe('lagging');
  disks.play('', 3);
  expect(disks.serving).toEqual([1, 2, 3]);
});

it.each([12, 24, 36, 96, 200])('a cluster elects and admits servers when a disk write takes %i ticks', (writeTicks) => {
  const disks = new Disks(3, writeTicks);
  const seconds = (12 * writeTicks) / SECOND;
  disks.play('', seconds);
  expect(disks.serving).toEqual([1, 2, 3]);
  const { leader } = disks;
  disks.play(`crash ${leader}`, seconds);
  expect(disks.serving).toHaveLength(2);
  disks.play(`start ${leader}`, seconds);
  expect(disks.serving).toEqual([1, 2, 3]);
});

it('the discovery timeout returns to its initial value once a server has served for a while', () => {
  const disks = new Disks(3, 36);
  disks.play('', 25);
  disks.play(`crash ${disks.leader}`, 0);
  const waits = [...disks.story.cluster.servers.values()].flatMap(({ core }) => core?.patienceTicks ?? []);
  expect(waits).toEqual([DEFAULT_TICKS.election]);
});

it('a follower with a fast disk keeps a slow leader, whose only replacement is as slow', { tags: 'slow' }, () => {
  const disks = new Disks(3);
  disks.set([2, 3], 1.4 * SECOND);
  disks.play('cut 3 2', 2);
  for (let write = 0; write < 240; write++) {
    expect(disks.leader).toBe(3);
    disks.story.cluster.propose(3, 1);
    disks.run(5);
  }
});
