import { CommandReader, encodeCommand, type Command } from '@zkl/wire';
import { assert, expect, it } from 'vitest';
import { Caller } from './caller.ts';
import { missingRightForCommand, unwritableDepth } from './missing-rights.ts';

const caller = (): Caller =>
  new Caller(
    'a',
    [],
    [
      { to: 'a', path: '/apps/own', allow: ['read', 'write'], line: 1 },
      { to: 'a', path: '/inbox', allow: ['write'], line: 2 },
    ],
    [],
  );

function readerOf(command: Command): CommandReader {
  const reader = new CommandReader();
  const bytes = encodeCommand(command);
  assert(reader.read(bytes, 0, bytes.length));
  return reader;
}

const missing = (command: Command) => missingRightForCommand(caller(), readerOf(command));
const create = (path: string) => ({ kind: 'create', path, data: null, mode: 'persistent' }) as const;
const exists = (path: string) => ({ path, target: 'exists', operator: '=', operand: true }) as const;

it('requires write at the path, and also read if the existing znode is returned', () => {
  expect(missing(create('/inbox/a'))).toBeUndefined();
  expect(missing(create('/other'))).toEqual({ method: 'Create', needs: 'write', path: '/other' });
  expect(missing({ ...create('/inbox/a'), ifAbsent: true })).toMatchObject({
    path: '/inbox/a',
    needs: 'read and write',
  });
  expect(missing({ kind: 'setQuota', path: '/inbox', quota: null })).toMatchObject({ needs: 'admin' });
});

it.each([
  ['/apps/own/', undefined],
  ['/apps/own', '/apps'],
  ['/inbox', '/'],
])('checks a sequential create of %s at its parent', (prefix, path) => {
  expect(missing({ ...create(prefix), mode: 'persistentSequential' })?.path).toBe(path);
});

it('does not take a byte after the path for a slash', () => {
  for (let length = 0; length < 128; length++) {
    const data = new Uint8Array(length).fill(0x2f);
    expect(missing({ ...create('/inbox'), data, mode: 'persistentSequential' })?.path).toBe('/');
  }
});

it('checks every comparison of a transaction, and every step of both branches', () => {
  const [compare, step] = [exists('/apps/own'), create('/apps/own')];
  const allowed: Command = { kind: 'transaction', compares: [compare], then: [step], else: [step] };
  const refusal = { method: 'Transact', path: '/other' };
  expect(missing(allowed)).toBeUndefined();
  expect(missing({ ...allowed, compares: [compare, exists('/other')] })).toEqual({ ...refusal, needs: 'read' });
  expect(missing({ ...allowed, then: [step, create('/other')] })).toMatchObject(refusal);
  expect(missing({ ...allowed, else: [step, create('/other')] })).toMatchObject(refusal);
});

it('refuses the commands of servers', () => {
  expect(missing({ kind: 'sessionsExpire', sessions: [] })).toMatchObject({ needs: 'to be a server' });
});

it.each([0, 3])('refuses a command that names its own caller in %i bytes', (callerLength) => {
  const reader = Object.assign(readerOf(create('/inbox/a')), { callerLength });
  expect(missingRightForCommand(caller(), reader)).toMatchObject({ needs: 'to be a server' });
});

it.each([
  ['/apps/own/a/b', 1],
  ['/inbox/a', 0],
])('counts the ancestors of %s that the caller must not create', (path, depth) => {
  expect(unwritableDepth(caller(), readerOf(create(path)))).toBe(depth);
});
