import { CommandReader, encodeCommand, type Command } from '@zkl/wire';
import { LEVEL_OF_KEPT_QUOTAS, withQuotaMark } from '@zkl/wire/internal';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CLIENT, rulesOf } from '../../testing/test-write-rules.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { TestStream } from '../../testing/test-stream.ts';
import { admitWrite } from './admit-write.ts';

const writeId = { clientId: 'c'.repeat(22), requestId: 1, answeredThrough: 0 };
const DELETE = { kind: 'delete', path: '/q', expectedVersion: -1 } as const;
const SET = { kind: 'set', path: '/q', data: null, expectedVersion: -1 } as const;
const SET_QUOTA = { kind: 'setQuota', path: '/q', quota: { countHard: 1 } } as const;
const TRANSACTION = { kind: 'transaction', compares: [], then: [SET], else: [SET] } as const;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function isMarked(bytes: Uint8Array): boolean {
  const reader = new CommandReader();
  expect(reader.read(bytes, 0, bytes.length)).toBe(true);
  return reader.keepsQuotas;
}

function raise(server: TestCoordination, level: number): void {
  const limits = { valueBytesMax: 1_000, sessionsMax: 10 };
  server.apply({ kind: 'raiseLevel', level, limits, history: { id: new Uint8Array(16) } });
}

function tenantOf(server: TestCoordination): TestStream {
  const stream = new TestStream(server, permitFor('/q', 'write').permit).hello();
  stream.take();
  return stream;
}

it.each<[Command, 'write' | 'admin' | undefined, boolean]>([
  [DELETE, 'write', true],
  [{ ...DELETE, kind: 'deleteRecursive' }, 'write', true],
  [{ ...TRANSACTION, then: [SET, DELETE] }, 'write', true],
  [{ ...TRANSACTION, else: [SET, DELETE] }, 'write', true],
  [SET_QUOTA, 'admin', true],
  [SET, 'write', false],
  [TRANSACTION, 'write', false],
  [DELETE, 'admin', false],
  [{ ...TRANSACTION, then: [DELETE] }, 'admin', false],
  [DELETE, undefined, false],
  [SET_QUOTA, undefined, false],
])('%j with the right %s is marked: %s', (command, right, expected) => {
  const client = { ...CLIENT, permit: right && permitFor('/q', right).permit };
  const admitted = admitWrite(rulesOf(LEVEL_OF_KEPT_QUOTAS), encodeCommand(command, { writeId }), client) as Uint8Array;
  const reader = new CommandReader();
  reader.read(admitted, 0, admitted.length);
  expect(reader).toMatchObject({ keepsQuotas: expected, callerLength: right === undefined ? -1 : 0 });
});

it.each([DELETE, SET_QUOTA])('$kind is not marked under a policy that is not enforced', (command) => {
  const client = { ...CLIENT, permit: permitFor('/q', 'write', false).permit };
  expect(isMarked(admitWrite(rulesOf(LEVEL_OF_KEPT_QUOTAS), encodeCommand(command), client) as Uint8Array)).toBe(false);
});

it('a delete is refused for a quota that is committed after its admission', async () => {
  const server = new TestCoordination().become('leading');
  raise(server, LEVEL_OF_KEPT_QUOTAS);
  server.create('/q');
  server.isManual = true;
  const stream = tenantOf(server);
  stream.send(encodeCommand(DELETE, { writeId }));
  server.apply(SET_QUOTA);
  server.commit();
  await vi.advanceTimersByTimeAsync(100);
  expect(stream.take()).toContain('NO_AUTH');
});

it.each([
  ['leading', LEVEL_OF_KEPT_QUOTAS, true],
  ['following', LEVEL_OF_KEPT_QUOTAS, true],
  ['leading', LEVEL_OF_KEPT_QUOTAS - 1, false],
  ['following', LEVEL_OF_KEPT_QUOTAS - 1, false],
] as const)(
  'a %s server that replays its log up to level %i sends a delete afterwards, marked: %s',
  async (role, level, expected) => {
    const server = new TestCoordination().become(role, false);
    server.isManual = true;
    const forward = vi.spyOn(server.replica.transport, 'forward').mockImplementation(() => undefined);
    const sent = () => [...server.proposals.map(([bytes]) => bytes), ...forward.mock.calls.map(([, bytes]) => bytes)];
    tenantOf(server).send(encodeCommand(DELETE, { writeId }));
    await vi.advanceTimersByTimeAsync(50);
    expect(sent()).toEqual([]);
    raise(server, level);
    server.become(role);
    await vi.advanceTimersByTimeAsync(100);
    expect(sent().map(isMarked)).toEqual([expected]);
  },
);

it('a client cannot send the mark', async () => {
  const server = new TestCoordination().become('leading');
  raise(server, LEVEL_OF_KEPT_QUOTAS);
  const stream = new TestStream(server).hello();
  stream.send(withQuotaMark(encodeCommand(DELETE)));
  await vi.advanceTimersByTimeAsync(100);
  expect(stream.take()).toContain('BAD_ARGUMENTS');
});
