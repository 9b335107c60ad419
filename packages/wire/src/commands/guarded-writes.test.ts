import { expect, it } from 'vitest';
import { encodeAcl } from '../acl/acl-codec.ts';
import { OPEN_ACL } from '../acl/acl.ts';
import { encodeCommand } from './command-codec.ts';
import { decodeCommand } from './command-decoder.ts';
import { HAS_SESSION, KIND_CREATE, KIND_GUARDED, KIND_MASK, MODE_HAS_ACL } from './command-layout.ts';
import type { Command, CreateCommand, TransactionCommand } from './commands.ts';
import { AUTH_IDS_MAX } from '../limits.ts';

const session = { epoch: 1, counter: 1 };
const guard = { attachment: 0, authIds: [] };
/** The tag, the session, and the empty guard. The kind of the body follows. */
const GUARD_HEAD = [KIND_GUARDED | HAS_SESSION, 1, 1, 0, 0];
const acl = [{ permissions: 1, scheme: 'ip', id: '::1' }];
const create: CreateCommand = { kind: 'create', path: '/a', data: null, mode: 'persistent' };
const transaction = (parts: Partial<TransactionCommand>): Command => ({
  kind: 'transaction',
  compares: [],
  then: [],
  else: [],
  ...parts,
});

/** Puts a guard around any command, which the encoder refuses to do. */
function withGuard(command: Command): Uint8Array {
  const [tag = 0, , , ...body] = encodeCommand(command, { session });
  return Uint8Array.of(...GUARD_HEAD, tag & KIND_MASK, ...body);
}

it('encodes a guarded write as the guard followed by the command', () => {
  expect(encodeCommand(create, { session, guard })).toEqual(withGuard(create));
});

it.each<[string, Command]>([
  ['a recursive delete', { kind: 'deleteRecursive', path: '/a', expectedVersion: -1 }],
  ['a quota', { kind: 'setQuota', path: '/a', quota: null }],
  ['a register write', { kind: 'registerWrite', value: Uint8Array.of(1) }],
  ['a reap', { kind: 'reap', nodes: [] }],
  ['sessionClose', { kind: 'sessionClose' }],
  ['sessionAttach', { kind: 'sessionAttach' }],
  ['ifAbsent', { ...create, ifAbsent: true }],
  ['a step with ifAbsent', transaction({ then: [{ ...create, ifAbsent: true }] })],
  ['a step that reads', transaction({ then: [{ kind: 'get', path: '/a' }] })],
  [
    'a step that deletes a subtree',
    transaction({ then: [{ kind: 'deleteRecursive', path: '/a', expectedVersion: -1 }] }),
  ],
  ['a comparison', transaction({ compares: [{ path: '/a', target: 'exists', operator: '=', operand: true }] })],
  ['an else branch', transaction({ else: [create] })],
])('allows no guard around %s, which no ACL rule covers', (_name, command) => {
  expect(() => encodeCommand(command, { session, guard })).toThrow(RangeError);
  expect(decodeCommand(withGuard(command))).toBeUndefined();
});

it.each<[string, Command]>([
  ['create', { ...create, acl }],
  ['setAcl', { kind: 'setAcl', path: '/a', acl, expectedVersion: -1 }],
  ['transaction', transaction({ then: [{ ...create, acl }, create] })],
])('allows no ACL in an unguarded %s', (_name, command) => {
  expect(() => encodeCommand(command, { session })).toThrow(/only (in|as) a guarded write/);
  const guarded = encodeCommand(command, { session, guard });
  expect(decodeCommand(guarded)?.command).toEqual(command);
  expect(decodeCommand(guarded.subarray(GUARD_HEAD.length))).toBeUndefined();
});

it('needs a session for a guard and for sessionAttach', () => {
  expect(() => encodeCommand(create, { guard })).toThrow('needs a session');
  expect(() => encodeCommand({ kind: 'sessionAttach' })).toThrow('needs the session');
  expect(decodeCommand(Uint8Array.of(KIND_GUARDED, 0, 0, ...encodeCommand(create)))).toBeUndefined();
});

it('limits the number of auth IDs', () => {
  const authIds = Array.from({ length: AUTH_IDS_MAX + 1 }, () => ({ scheme: '', id: '' }));
  expect(() => encodeCommand(create, { session, guard: { attachment: 0, authIds } })).toThrow('at most 32 auth IDs');
  const withIds = (count: number): Uint8Array =>
    Uint8Array.of(...GUARD_HEAD.slice(0, -1), count, ...new Uint8Array(2 * count), ...encodeCommand(create));
  expect(decodeCommand(withIds(AUTH_IDS_MAX))?.guard?.authIds).toHaveLength(AUTH_IDS_MAX);
  expect(decodeCommand(withIds(AUTH_IDS_MAX + 1))).toBeUndefined();
});

it('has one encoding for a create with the open ACL', () => {
  expect(encodeCommand({ ...create, acl: OPEN_ACL }, { session, guard })).toEqual(withGuard(create));
  const spelledOut = (bytes: Uint8Array): Uint8Array =>
    Uint8Array.of(...GUARD_HEAD, KIND_CREATE, MODE_HAS_ACL, ...bytes, ...encodeCommand(create).subarray(2));
  expect(decodeCommand(spelledOut(encodeAcl(acl)))).toBeDefined();
  expect(decodeCommand(spelledOut(encodeAcl(OPEN_ACL)))).toBeUndefined();
});
