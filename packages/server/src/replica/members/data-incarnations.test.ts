import { expect, it, vi } from 'vitest';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';
import { Membership } from '../membership.ts';
import { logList, memberListOf } from '../../testing/test-member-lists.ts';
import { DataIncarnations, isReplaced, type DataIncarnationsDependencies } from './data-incarnations.ts';

const [OLD, NEW] = ['00000000000000ff', '0000000000000001'];

function infoOf(changes: Partial<HandshakeInfo>): HandshakeInfo {
  return { ...EMPTY_HANDSHAKE_HOOKS.localInfo(0, false), logRecovered: true, currentEpoch: 2, ...changes };
}

/** Server 1 of three voters, connected to a server 3 that has reported `third`. */
function setUp(third: Partial<HandshakeInfo>, level = 5) {
  const membership = new Membership(1, new Map());
  const disconnect = vi.fn();
  const incarnations = new DataIncarnations({
    membership,
    options: {},
    logStore: { format: level + 1 },
    state: { rules: { level } },
    node: { status: { standing: 'voter' } },
    identity: { localInfo: () => infoOf({ membersZxid: membership.zxid }) },
    transport: { infoOf: (id: number) => (id === 3 ? infoOf(third) : undefined), disconnect },
  } as unknown as DataIncarnationsDependencies);
  const list = memberListOf([[1, 2, 3]]);
  const record = (incarnation: string | undefined, isCommitted = true): void => {
    const members = list.members.map((one) => (one.id === 3 ? { ...one, incarnation } : one));
    logList(membership, { ...list, members }, isCommitted);
    incarnations.onStatus();
  };
  return { incarnations, record, disconnect, stamped: () => incarnations.stamp(list.members)[2]!.incarnation };
}

it.each<[string, Partial<HandshakeInfo>, boolean]>([
  ['another directory', {}, true],
  ['another directory that has the same list', { membersZxid: { epoch: 2, counter: 5 } }, true],
  ['the listed directory', { dataIncarnation: NEW }, false],
  ['a recovering server', { isRecovering: true }, false],
  ['a server with a later list', { membersZxid: { epoch: 2, counter: 6 } }, false],
  ['a server with a later epoch', { currentEpoch: 3 }, false],
])('%s is replaced: %j, %s', (_name, changes, expected) => {
  const judge = infoOf({ listedIncarnation: NEW, membersZxid: { epoch: 2, counter: 5 } });
  expect(isReplaced(infoOf({ dataIncarnation: OLD, ...changes }), judge)).toBe(expected);
});

it('admits a recovering voter only when its incarnation is committed', () => {
  const { incarnations, record, disconnect, stamped } = setUp({ dataIncarnation: NEW, isRecovering: true });
  record(undefined);
  expect([incarnations.mayAdmit(3), stamped()]).toEqual([false, NEW]);
  record(NEW, false);
  expect(incarnations.mayAdmit(3)).toBe(false);
  record(NEW);
  expect(incarnations.mayAdmit(3)).toBe(true);
  expect(disconnect).not.toHaveBeenCalled();
});

it('records nothing and admits as before below feature level 5', () => {
  const { incarnations, record, stamped } = setUp({ dataIncarnation: NEW, isRecovering: true }, 4);
  record(undefined);
  expect([incarnations.mayAdmit(3), stamped()]).toEqual([true, undefined]);
});

it.each([true, false])('disconnects a hung process once it is replaced; it was recovering: %s', (isRecovering) => {
  const { record, disconnect } = setUp({ dataIncarnation: OLD, isRecovering });
  record(OLD);
  expect(disconnect).not.toHaveBeenCalled();
  record(NEW, false);
  expect(disconnect).toHaveBeenCalledWith(3, expect.objectContaining({ code: 'DUPLICATE_SERVER' }));
});

it('does not write a replaced directory back into the list', () => {
  const { record, stamped } = setUp({ dataIncarnation: OLD, currentEpoch: 3 });
  record(NEW);
  expect(stamped()).toBe(NEW);
});
