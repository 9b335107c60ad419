import { describe, expect, it } from 'vitest';
import { ClusterView } from './cluster-view.ts';

describe('ClusterView', () => {
  it('names the missing quorum and its cause to a client whose cluster UUID it does not know', () => {
    const view = new ClusterView({ obstacle: () => 'server 1 has no data' });
    view.open();
    expect(view.otherThan(new Uint8Array(16))).toMatchObject({
      code: 'NOT_SYNCED',
      message: expect.stringMatching(/not part of a quorum.* Server 1 has no data\.$/) as string,
    });
  });

  it('rejects clients until every cause is over', () => {
    const view = new ClusterView();
    view.open();
    view.withhold('conflict', 'Another cluster lists this server');
    view.withhold('membership', 'This server was removed');
    view.withhold('conflict', undefined);
    expect([view.closed?.message, view.obstacle]).toEqual(['This server was removed.', 'This server was removed.']);
    view.withhold('membership', undefined);
    expect(view.closed).toBeUndefined();
  });

  it('says that a server was removed, and not what delayed its start', () => {
    const view = new ClusterView({ obstacle: () => 'server 4 cannot vote' });
    view.open();
    view.update({ role: 'following', serving: true, caughtUp: true, epoch: 3, leader: 1 });
    view.update({ role: 'looking', serving: false, caughtUp: false, epoch: 3, leader: undefined });
    expect(view.obstacle).toBeUndefined();
    view.withhold('membership', 'This server was removed');
    expect(view.obstacle).toBe('This server was removed.');
  });

  it('serves nobody from data that are known to be wrong, while the leader is followed that said so', () => {
    const view = new ClusterView();
    const following = { role: 'following', serving: true, caughtUp: true, epoch: 3, leader: 1 } as const;
    view.open();
    view.update(following);
    expect([view.ready, view.closed]).toEqual([true, undefined]);
    let woken = 0;
    view.onChange(() => (woken += 1));
    view.diverge(3);
    expect(woken).toBe(1);
    expect(view.ready).toBe(false);
    expect(view.closed).toMatchObject({ code: 'SHUTTING_DOWN' });
    // The process is well, and nobody is to restart it for this.
    expect(view.ending).toBe(false);
    view.update({ ...following, epoch: 4, leader: 2 });
    expect(view.ready).toBe(true);
    view.diverge(4);
    view.diverge(undefined);
    expect(view.ready).toBe(true);
  });
});
