import { ZXID_ZERO } from '@zkl/consensus';
import { describe, expect, it } from 'vitest';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import { BootstrapGuard } from './bootstrap-guard.ts';
import type { ServerInfo } from './find-mismatch.ts';

/** A folder without data, as each of its runs finds it. */
function folderOf(members: readonly number[], isForced = false) {
  const notes = new Map<string, string>();
  const note = async (changes: Readonly<Record<string, string | undefined>>): Promise<void> => {
    for (const [name, text] of Object.entries(changes)) {
      if (text === undefined) notes.delete(name);
      else notes.set(name, text);
    }
  };
  return (list = members): BootstrapGuard => {
    const founding = new BootstrapGuard({ id: 1, membership: { ids: list }, logStore: { notes, note }, isForced });
    founding.recall();
    return founding;
  };
}

function blank(id: number, members: readonly number[], changes: Partial<ServerInfo> = {}): ServerInfo {
  return { ...EMPTY_HANDSHAKE_HOOKS.localInfo(1, false), id, members, logRecovered: true, ...changes };
}

const WITH_DATA = { empty: false, committed: { epoch: 1, counter: 4 }, currentEpoch: 1 };

describe('servers without data begin no cluster', () => {
  it.each([true, false])('with a guest that was never admitted (said to exist: %s)', (isExisting) => {
    const members = [1, 2, 3];
    const founding = new BootstrapGuard({
      id: 1,
      membership: { ids: members },
      logStore: {},
      isForced: false,
      isExisting,
    });
    expect(founding.refuse(blank(2, members, { ...WITH_DATA, currentEpoch: 0 }))?.code).toBe('WAITS_FOR_DATA');
    expect(founding.refuse(blank(2, members, WITH_DATA))).toBeUndefined();
  });

  it('with a wrong member list, and name the server that is not serving as the one to correct', () => {
    const founding = folderOf([1, 2, 3, 4])();
    founding.onFound(blank(2, [1, 2, 3], { ...WITH_DATA, serving: true }), false);
    expect(founding.reason).toContain('server 2 has 1, 2, 3 and is serving: correct the option members of server 1');
    expect(founding.reason).not.toMatch(/new data directories|restore/);
  });

  it('while a member had another list when it was heard last, also after a restart', () => {
    const run = folderOf([1, 2, 3]);
    const founding = run();
    expect(founding.refuse(blank(2, [1, 2, 3]))).toBeUndefined();
    expect(founding.onFound(blank(3, [1, 2, 3, 4, 5]), false)).toBe(true);
    // It is told once.
    expect(founding.onFound(blank(3, [1, 2, 3, 4, 5]), false)).toBe(false);
    const later = run();
    expect(later.refuse(blank(2, [1, 2, 3]))).toMatchObject({ code: 'MEMBERS_DIFFER' });
    expect(later.reason).toMatch(
      /server 1 has the members 1, 2, 3, server 3 has 1, 2, 3, 4, 5: no cluster is bootstrapped.* restore a backup .* new data directories/,
    );
    // Who has data is joined, and begins nothing.
    expect(later.refuse(blank(2, [1, 2, 3], WITH_DATA))).toBeUndefined();
    later.onFound(blank(3, [1, 2, 3]), true);
    expect(later.refuse(blank(2, [1, 2, 3]))).toBeUndefined();
    expect(run().reason).toBeUndefined();
  });

  it('unless it was this one that had the wrong list', () => {
    const run = folderOf([1, 2, 3]);
    run().onFound(blank(3, [1, 2, 3, 4, 5]), false);
    expect(run([1, 2, 3, 4, 5]).reason).toBeUndefined();
  });

  it('but need not care for one that neither counts on them nor serves', () => {
    const founding = folderOf([1, 2, 3])();
    founding.onFound(blank(3, [3], { serving: true }), false);
    expect(founding.reason).toMatch(/server 3 has 3: no cluster is bootstrapped/);
    founding.onFound(blank(3, [3]), false);
    expect(founding.reason).toBeUndefined();
  });

  it('once they have seen committed data of their cluster, also when these are gone', () => {
    const run = folderOf([1, 2, 3]);
    const founding = run();
    founding.onFound(blank(3, [1, 2, 3], { ...WITH_DATA, committed: ZXID_ZERO }), true);
    founding.onFound(blank(3, [1, 2, 3], WITH_DATA), false);
    // Another cluster, at a wrong address: who serves has a quorum already.
    founding.onFound(blank(3, [1, 2, 3], { ...WITH_DATA, serving: true }), true);
    expect(founding.reason).toBeUndefined();
    expect(founding.onFound(blank(3, [1, 2, 3], WITH_DATA), true)).toBe(true);
    founding.onFound(blank(3, [1, 2, 3]), true);
    const later = run();
    expect(later.refuse(blank(2, [1, 2, 3]))).toMatchObject({ code: 'WAITS_FOR_DATA' });
    expect(later.refuse(blank(3, [1, 2, 3], WITH_DATA))).toBeUndefined();
    expect(later.reason).toMatch(/has seen data on server 3: it is waiting for a leader with that data/);
    expect(later.reason).toMatch(/run "zkl-server restore" .* instead, start all servers with new data directories$/);
  });

  it('after release 0.2 has found a restored server', () => {
    const logStore = { notes: new Map([['restored-elsewhere', '3 aa']]) };
    const guard = new BootstrapGuard({ id: 1, membership: { ids: [1, 2, 3] }, logStore, isForced: false });
    guard.recall();
    expect(guard.refuse(blank(2, [1, 2, 3]))?.message).toContain('has seen data on server 3:');
    expect(guard.forget()).toHaveProperty('restored-elsewhere', undefined);
  });

  it('once they have seen a logged member list, even on a server that is serving', () => {
    const run = folderOf([1, 2, 3]);
    const serving = { ...WITH_DATA, serving: true, membersZxid: { epoch: 1, counter: 3 } };
    const guard = run();
    guard.onFound(blank(3, [3, 4, 5], serving), false);
    expect([guard.knowsOfCluster, guard.reason]).toEqual([false, undefined]);
    guard.onFound(blank(3, [3, 4, 5], serving), true);
    const later = run();
    expect(later.knowsOfCluster).toBe(true);
    expect(later.refuse(blank(2, [1, 2, 3]))).toMatchObject({ code: 'WAITS_FOR_DATA' });
    expect(later.refuse(blank(3, [3, 4, 5], serving))).toBeUndefined();
  });

  it('unless the operator says that empty folders vote', () => {
    const founding = folderOf([1, 2, 3], true)();
    founding.onFound(blank(3, [1, 2, 3], WITH_DATA), true);
    expect(founding.reason).toBeUndefined();
  });
});

describe('an empty server and a serving peer', () => {
  const ids = [1, 2, 3];
  const address = { host: 'two', port: 7_000 };
  const serving = blank(2, ids, { ...WITH_DATA, serving: true, address: 'other:7000', dataIncarnation: 'a' });
  const dials = (guard: BootstrapGuard, changes = {}) => guard.onHandshake({ ...serving, ...changes }, true, address);
  const isDialled = (guard: BootstrapGuard, changes = {}) =>
    guard.onHandshake({ ...serving, ...changes }, false, address);
  const BEFORE_DATA = { empty: true, committed: ZXID_ZERO, currentEpoch: 0, serving: false };

  it.each<[string, boolean, (guard: BootstrapGuard) => boolean]>([
    ['each dials the other', true, (guard) => dials(guard) || isDialled(guard)],
    ['the peer dialled before it had data', true, (guard) => isDialled(guard, BEFORE_DATA) || dials(guard)],
    ['the peer dials, and has the listed address', true, (guard) => isDialled(guard, { address: 'two:7000' })],
    ['the peer dials, and has another address', false, (guard) => isDialled(guard)],
    ['the peer does not dial', false, (guard) => dials(guard, { address: 'two:7000' })],
    ['another server with its id dials', false, (guard) => isDialled(guard, { dataIncarnation: 'b' }) || dials(guard)],
    [
      'it dials another server with its id',
      false,
      (guard) => dials(guard, { dataIncarnation: 'b' }) || isDialled(guard),
    ],
    ['nothing is committed', false, (guard) => isDialled(guard, { address: 'two:7000', committed: ZXID_ZERO })],
  ])('if %s (have met: %s)', (_, hasMet, handshakes) => {
    const run = folderOf(ids);
    const guard = run();
    expect([handshakes(guard), guard.knowsOfCluster, run().knowsOfCluster]).toEqual([hasMet, hasMet, hasMet]);
  });

  it('refuses other empty servers only once that peer has stopped serving', () => {
    const guard = folderOf(ids)();
    isDialled(guard, { address: 'two:7000' });
    expect(guard.onFound(serving, true)).toBe(false);
    expect(guard.refuse(blank(3, ids))).toBeUndefined();
    expect(guard.waitsFor).toContain('has seen data on server 2');
    expect(guard.onFound(blank(2, ids), true)).toBe(true);
    expect(guard.refuse(blank(3, ids))?.code).toBe('WAITS_FOR_DATA');
  });

  it('still votes with initialClusterState "always"', () => {
    const guard = folderOf(ids, true)();
    isDialled(guard, { address: 'two:7000' });
    expect([guard.knowsOfCluster, guard.waitsFor]).toEqual([false, undefined]);
  });
});

describe('until all initial members are empty', () => {
  const ids = [1, 2, 3];
  it.each([
    ['has uncommitted data', { empty: false }, true],
    ['has adopted an epoch', { currentEpoch: 1 }, true],
    ['has a cluster UUID', { history: 'ab' }, true],
    ['has not loaded its log', { logRecovered: false }, true],
    ['does not match this server', {}, false],
  ])('a server waits again for a member that %s', (_, changes, belongs) => {
    const guard = new BootstrapGuard({ id: 1, membership: { ids }, logStore: {}, isForced: false });
    expect(guard.waitsFor).toContain('waiting for servers 2, 3,');
    for (const id of [2, 3]) guard.onFound(blank(id, ids), true);
    expect(guard.waitsFor).toBeUndefined();
    guard.onFound(blank(3, ids, changes), belongs);
    expect(guard.waitsFor).toContain('waiting for server 3,');
  });
});
