import { compareZxid, ZXID_ZERO, type RefusalReason, type Zxid } from '@zkl/consensus';
import { afterEach, expect, it, vi } from 'vitest';
import { ClusterView } from '../../replica/cluster-view.ts';
import { RollbackDetector } from './rollback-detector.ts';

const UUID = new Uint8Array(16).fill(1);
const at = (epoch: number, counter: number): Zxid => ({ epoch, counter });

afterEach(() => void vi.useRealTimers());

function server() {
  const state = { appliedZxid: ZXID_ZERO, sessionCount: 1 };
  const view = new ClusterView({ clusterUuids: () => ({ id: UUID, parent: undefined }) });
  const waiters = new Map<() => void, Zxid>();
  const barriers: ((refusal: RefusalReason | undefined) => void)[] = [];
  const writes: ((isApplied: boolean) => void)[] = [];
  const warn = vi.fn();
  const detector = new RollbackDetector({
    state,
    view,
    whenApplied: (zxid, done) => {
      waiters.set(done, zxid);
      return () => void waiters.delete(done);
    },
    readBarrier: (done) => void barriers.push(done),
    writeNothing: (done) => void writes.push(done),
    logger: { warn },
  });
  const apply = (zxid: Zxid, isSnapshot = false): void => {
    state.appliedZxid = zxid;
    if (isSnapshot) detector.onRestored();
    else detector.onApplied();
    for (const [done, awaited] of waiters) if (compareZxid(awaited, zxid) <= 0 && waiters.delete(done)) done();
  };
  const serve = (epoch: number): void =>
    view.update({ role: 'following', serving: true, caughtUp: true, epoch, leader: 2 });
  const check = (lastSeen: Zxid, history: Uint8Array = UUID): boolean[] => {
    const verdicts: boolean[] = [];
    detector.whenChecked({ lastSeen, history }, (isLost) => verdicts.push(isLost));
    return verdicts;
  };
  return { state, detector, apply, serve, check, barriers, writes, warn };
}

it('finds exactly the zxids between two epochs, and logs one of them', () => {
  const { detector, apply, warn } = server();
  for (const zxid of [at(1, 7), at(3, 2), at(4, 1)]) apply(zxid);
  const kept = [ZXID_ZERO, at(0, 1), at(1, 7), at(3, 0), at(3, 1), at(3, 2), at(4, 1), at(4, 9), at(9, 9)];
  expect(kept.filter((zxid) => detector.isLost(zxid))).toEqual([]);
  expect(warn).not.toHaveBeenCalled();
  expect([at(1, 8), at(2, 1), at(3, 3)].map((zxid) => detector.isLost(zxid))).toEqual([true, true, true]);
  expect(warn.mock.calls).toEqual([[{ event: 'rollback_detected', zxid: '0x100000008' }, expect.any(String)]]);
});

it('does not take what a snapshot covers for a gap, but finds the gap after it', () => {
  const { detector, apply } = server();
  apply(at(1, 7));
  apply(at(2, 5), true);
  apply(at(3, 1));
  expect([at(1, 8), at(2, 5), at(2, 6)].map((zxid) => detector.isLost(zxid))).toEqual([false, false, true]);
});

it('lets a lagging server catch up, also if its read barrier fails', () => {
  const { apply, check, barriers } = server();
  apply(at(1, 7));
  const verdicts = check(at(1, 9));
  barriers[0]!('notLeader');
  expect(verdicts).toEqual([]);
  apply(at(1, 9));
  expect(verdicts).toEqual([false]);
});

it('finds a zxid that is ahead after a read barrier, unless it may be from another cluster', () => {
  const { apply, serve, check, barriers } = server();
  apply(at(2, 3));
  serve(2);
  const verdicts = [check(at(2, 9)), check(at(2, 9), new Uint8Array(0))];
  for (const done of barriers) done(undefined);
  expect(verdicts).toEqual([[true], []]);
  // The claim has no effect on clients that see this zxid later.
  apply(at(2, 9));
  expect(check(at(2, 9))).toEqual([false]);
});

it('requests one write in an idle epoch, and another only if that fails', () => {
  const { detector, apply, serve, writes, warn } = server();
  apply(at(1, 7));
  detector.isLost(at(1, 9));
  expect(writes).toHaveLength(0);
  serve(2);
  detector.isLost(at(1, 9));
  expect(writes).toHaveLength(1);
  writes[0]!(false);
  detector.isLost(at(1, 9));
  expect(writes).toHaveLength(2);
  apply(at(2, 1));
  expect(warn).toHaveBeenCalledOnce();
});

it('requests a write only for a zxid of an earlier epoch, also one that came before the election', () => {
  const { detector, apply, serve, writes } = server();
  apply(at(1, 7));
  detector.isLost(at(2, 5));
  serve(2);
  detector.isLost(at(1, 7));
  expect(writes).toHaveLength(0);
  detector.isLost(at(1, 8));
  expect(writes).toHaveLength(1);
  serve(3);
  expect(writes).toHaveLength(2);
});

it.each([
  ['of this cluster', at(1, 8), UUID, true],
  ['of another cluster', at(1, 8), new Uint8Array(16), undefined],
  ['that is ahead', at(2, 2), undefined, false],
])('a stream without a session presents a lost zxid %s', (_, lastSeen, history, rolledBack) => {
  const { detector, apply } = server();
  apply(at(2, 1));
  expect(detector.streamFailure({ lastSeen, history })?.rolledBack).toBe(rolledBack);
});

it('logs a lost zxid although another client has waited for one of the current epoch', () => {
  const { detector, apply, serve, warn } = server();
  apply(at(1, 7));
  serve(2);
  for (const zxid of [at(1, 8), at(2, 1)]) detector.isLost(zxid);
  apply(at(2, 1));
  expect(warn).toHaveBeenCalledOnce();
});

it('remembers the gaps of the last 1,024 elections', () => {
  const { detector, apply } = server();
  for (let epoch = 1; epoch <= 1_026; epoch++) apply(at(epoch, 1));
  expect([at(1, 2), at(2, 2)].map((zxid) => detector.isLost(zxid))).toEqual([false, true]);
});
