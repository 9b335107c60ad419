import { formatZxid } from '@zkl/consensus';
import { DEFAULT_LIMITS } from '@zkl/state-machine';
import { encodeCommand, type Command, type TransactionOperation } from '@zkl/wire';
import { expect, it } from 'vitest';
import { TestTree } from '../../testing/test-tree.ts';
import { auditEntriesOf } from './audit-write.ts';

const create = (path: string) => ({ kind: 'create', path, data: null, mode: 'persistent' }) as const;
const transaction = (...then: TransactionOperation[]): Command => ({
  kind: 'transaction',
  compares: [],
  then,
  else: [create('/else')],
});
const entriesOf = (command: Command) => auditEntriesOf(encodeCommand(command), new TestTree().apply(command)[0]!);
const FIRST = formatZxid({ epoch: 1, counter: 1 });

it.each<[string, Command, object[]]>([
  ['a sequential create', { ...create('/a'), mode: 'persistentSequential' }, [{ path: '/a0000000000', code: 'OK' }]],
  ['a failed write', create('/a/b'), [{ method: 'Create', path: '/a/b', code: 'NO_NODE', zxid: FIRST }]],
  ['a new session', { kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) }, [{ session: FIRST }]],
  ['the branch that ran', transaction(create('/a'), create('/b')), [{ path: '/a', code: 'OK' }, { path: '/b' }]],
  ['a failed step', transaction(create('/c'), create('/a/b')), [{ path: '/c' }, { path: '/a/b', code: 'NO_NODE' }]],
])('audits %s', (_name, command, entries) => {
  expect(entriesOf(command)).toMatchObject(entries);
});

it('audits both branches of a transaction whose outcome is unknown', () => {
  const entries = auditEntriesOf(encodeCommand(transaction(create('/a'))), 'OUTCOME_UNKNOWN');
  expect(entries).toMatchObject([{ path: '/a', code: 'OUTCOME_UNKNOWN' }, { path: '/else' }]);
});

it('audits every path of the largest transaction, and none of a larger one', { tags: 'slow' }, () => {
  const steps = Array.from({ length: DEFAULT_LIMITS.transactionOperationsMax }, (_, at) => create(`/${at}`));
  expect(entriesOf(transaction(...steps))).toHaveLength(steps.length);
  const tooLarge = encodeCommand(transaction(...steps, create('/a')));
  expect(auditEntriesOf(tooLarge, 'OUTCOME_UNKNOWN')).toMatchObject([{ path: undefined }]);
});

it('audits no path of a transaction that was rejected as a whole', () => {
  const [error] = new TestTree().apply(create('/a/b'));
  expect(auditEntriesOf(encodeCommand(transaction(create('/a'))), error!)).toMatchObject([{ path: undefined }]);
});
