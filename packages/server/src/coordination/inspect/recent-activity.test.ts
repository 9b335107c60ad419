import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { TestCoordination } from '../../testing/test-coordination.ts';
import { memberListOf } from '../../testing/test-member-lists.ts';
import { RecentActivity } from './recent-activity.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('counts the writes of each of the last 60 seconds, without those of a catch-up', () => {
  const server = new TestCoordination();
  const { activity } = server.coordination.inspection;
  server.create('/a');
  server.become('following');
  for (let second = 0; second < 63; second++) {
    server.create('/a');
    server.epoch++;
    server.create('/a');
    const expected = { secondsAgo: Math.min(second, 60), writes: 2, epoch: Math.max(second - 60, 0) + 2 };
    expect(activity.seconds[0]).toEqual(second === 0 ? undefined : expected);
    vi.advanceTimersByTime(1_000);
  }
  expect(activity.seconds).toHaveLength(60);
});

it('dates the start of the change history by its oldest change, also if that is a deletion', () => {
  const server = new TestCoordination({ limits: { historyChangesMax: 1 } });
  const { activity } = server.coordination.inspection;
  server.create('/a');
  expect(activity.changesSinceMs).toBe(0);
  server.create('/b');
  expect(activity.changesSinceMs).toBe(server.replica.state.timeMs);
  const { zxid } = server.apply({ kind: 'delete', path: '/a', expectedVersion: -1 });
  vi.advanceTimersByTime(5);
  expect(activity.changesSinceMs).toBe(server.replica.state.timeMs);
  server.replica.history.reset(zxid);
  activity.afterRestore();
  vi.advanceTimersByTime(5);
  expect(activity.changesSinceMs).toBe(Date.now() - 5);
});

it('keeps the last 32 role changes, and the member changes that it saw while it served', () => {
  const { replica } = new TestCoordination();
  const onChange = vi.spyOn(replica.membership, 'onChange');
  const list = vi.spyOn(replica.membership, 'committedList', 'get');
  const activity = new RecentActivity(replica);
  const setVoters = (...ids: number[]): void => {
    list.mockReturnValue(memberListOf([ids]));
    onChange.mock.calls[0]![0]();
  };
  activity.onStatus({ ...replica.node.status, caughtUp: false });
  setVoters(1, 5);
  setVoters(1, 2);
  for (let epoch = 0; epoch < 80; epoch++)
    activity.onStatus({ ...replica.node.status, epoch, caughtUp: epoch % 4 > 1 });
  setVoters(1, 3);
  expect(activity.roleChanges.map(({ epoch }) => epoch)).toEqual(Array.from({ length: 32 }, (_, n) => 16 + 2 * n));
  expect(activity.removedIds).toEqual([5, 2]);
  expect(activity.memberChanges).toMatchObject([
    { serverId: 2, votes: undefined, added: false },
    { serverId: 3, votes: true, added: true },
  ]);

  // A change that is committed in a short pause is dated by the start of the pause.
  const atMs = Date.now();
  activity.onStatus({ ...replica.node.status, epoch: 80, caughtUp: false });
  vi.advanceTimersByTime(9_999);
  setVoters(1);
  vi.advanceTimersByTime(1);
  setVoters(1, 4);
  expect(activity.memberChanges.slice(2)).toEqual([{ atMs, epoch: 80, serverId: 3, votes: undefined, added: false }]);
});

it('leaves out the member changes that may have happened while it was frozen', () => {
  const { replica } = new TestCoordination();
  const onChange = vi.spyOn(replica.membership, 'onChange');
  const list = vi.spyOn(replica.membership, 'committedList', 'get');
  const activity = new RecentActivity(replica);
  const ids = [1];
  const addAfter = (ms: number, id: number): void => {
    vi.advanceTimersByTime(ms);
    list.mockReturnValue(memberListOf([[...ids, id]]));
    ids.push(id);
    onChange.mock.calls[0]![0]();
  };
  const setServing = (caughtUp: boolean): void => activity.onStatus({ ...replica.node.status, caughtUp });
  addAfter(0, 2);
  setServing(true);
  let wokeAtMs = Date.now() + 25_000;
  activity.awakeMs = () => Date.now() - wokeAtMs;
  // This change was waiting in a socket, and the next comes with the catch-up.
  addAfter(25_000, 3);
  vi.advanceTimersByTime(500);
  setServing(false);
  addAfter(9_900, 4);
  setServing(true);
  addAfter(0, 5);

  wokeAtMs = Date.now() + 3_000;
  addAfter(3_001, 6);
  setServing(false);
  setServing(true);
  addAfter(1, 7);

  // With a long election timeout, the server is not dropped.
  wokeAtMs = Date.now() + 3_000;
  addAfter(13_000, 8);
  expect(activity.memberChanges.map(({ serverId }) => serverId)).toEqual([5, 7, 8]);
});
