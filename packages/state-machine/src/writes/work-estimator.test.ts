import { encodeCommand, type Command, type CommandTags } from '@zkl/wire';
import { expect, it } from 'vitest';
import { Feeder } from '../testing/block-feeder.ts';
import { check, create, get, NOBODY, remove, removeAll, set } from '../testing/shorthands.ts';

function setUp() {
  const feeder = new Feeder();
  const session = feeder.open();
  feeder.create('/tree');
  for (let index = 0; index < 99; index++) feeder.create(`/tree/${index}`);
  for (let index = 0; index < 30; index++) feeder.make(`/own-${index}`, 'ephemeral', session);
  feeder.create('/large', 'x'.repeat(20 * 2_048));
  const workOf = (command: Command, tags: CommandTags = {}, max = 1_000) =>
    feeder.machine.workOf(encodeCommand(command, tags), max);
  return { machine: feeder.machine, session, workOf };
}

const transaction = { kind: 'transaction', compares: [], then: [], else: [] } as const;
const UNTRUE = { path: '/tree', target: 'version', operator: '=', operand: 7 } as const;

it.each<[string, Command, number]>([
  ['a set', set('/tree'), 1],
  ['a delete that fails', remove('/tree'), 1],
  ['a delete of a large value', remove('/large'), 21],
  ['a recursive delete', removeAll('/tree'), 100],
  ['a recursive delete of a leaf', removeAll('/tree/1'), 1],
  ['a recursive delete of a large value', removeAll('/large'), 21],
  ['a recursive delete of nothing', removeAll('/missing'), 1],
  ['a recursive delete of an invalid path', removeAll('tree'), 1],
  ['a quota', { kind: 'setQuota', path: '/tree', quota: { countHard: 5 } }, 100],
  ['the removal of a quota', { kind: 'setQuota', path: '/tree', quota: null }, 1],
  ['a recursive delete of another version', { ...removeAll('/tree'), expectedVersion: 7 }, 1],
  ['the branch then', { ...transaction, then: [create('/a'), get('/large')], else: [removeAll('/tree')] }, 23],
  ['the branch else', { ...transaction, compares: [UNTRUE], else: [create('/a'), removeAll('/tree')] }, 103],
  ['a branch that is not selected', { ...transaction, compares: [UNTRUE], then: [removeAll('/tree')] }, 3],
  ['a delete after a check', { ...transaction, then: [check('/tree', 0), removeAll('/tree')] }, 102],
  ['a delete after a failed check', { ...transaction, then: [check('/lock', -1), removeAll('/tree')] }, 3],
  ['a delete that is rolled back', { ...transaction, then: [removeAll('/tree'), check('/tree', 7)] }, 102],
])('estimates the work of %s', (_name, command, work) => {
  expect(setUp().workOf(command)).toBe(work);
});

it("counts a session's ephemeral znodes, whether it is closed or expires", () => {
  const { session, workOf } = setUp();
  expect(workOf({ kind: 'sessionClose' }, { session })).toBe(31);
  expect(workOf({ kind: 'sessionsExpire', sessions: [{ epoch: 9, counter: 9 }, session] })).toBe(33);
  expect(workOf(removeAll('/tree'), { session: NOBODY })).toBe(1);
});

it('stops at the maximum, and changes nothing', () => {
  const { machine, workOf } = setUp();
  const { digest } = machine;
  expect(workOf(removeAll('/tree'), {}, 50)).toBe(50);
  expect(workOf({ ...transaction, then: [removeAll('/tree'), removeAll('/tree')] }, {}, 150)).toBe(150);
  expect(machine.digest).toBe(digest);
});

it('does not throw for a malformed write, or while a snapshot is loaded', () => {
  const { machine, workOf } = setUp();
  expect([machine.workOf(new Uint8Array(0), 9), machine.workOf(Uint8Array.of(255, 1), 9)]).toEqual([1, 1]);
  machine.discardZnodes();
  expect(workOf(removeAll('/tree'))).toBe(1);
});
