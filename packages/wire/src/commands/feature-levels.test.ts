import { expect, it } from 'vitest';
import { OPEN_ACL } from '../acl/acl.ts';
import { encodeCommand } from './command-codec.ts';
import { KIND_AS, KIND_MASK } from './command-layout.ts';
import type { Command } from './commands.ts';
import { LEVEL_OF_CALLERS, levelOfKind } from './feature-levels.ts';

const id = new Uint8Array(16);
const session = { epoch: 1, counter: 1 };
const limits = { valueBytesMax: 1, sessionsMax: 1 };

/** One of each kind: the type sees to it that none is missing. */
const COMMANDS: { readonly [K in Command['kind']]: Extract<Command, { kind: K }> } = {
  create: { kind: 'create', path: '/a', data: null, mode: 'persistent' },
  createWithParents: { kind: 'createWithParents', path: '/a', data: null, mode: 'persistent' },
  put: { kind: 'put', path: '/a', data: null },
  set: { kind: 'set', path: '/a', data: null, expectedVersion: -1 },
  delete: { kind: 'delete', path: '/a', expectedVersion: -1 },
  deleteRecursive: { kind: 'deleteRecursive', path: '/a', expectedVersion: -1 },
  transaction: { kind: 'transaction', compares: [], then: [], else: [] },
  setQuota: { kind: 'setQuota', path: '/a', quota: null },
  reap: { kind: 'reap', nodes: [] },
  registerWrite: { kind: 'registerWrite', value: id },
  registerGuess: { kind: 'registerGuess', value: id },
  sessionOpen: { kind: 'sessionOpen', timeoutMs: 1, secretHash: new Uint8Array(32) },
  sessionClose: { kind: 'sessionClose' },
  sessionAttach: { kind: 'sessionAttach' },
  setAcl: { kind: 'setAcl', path: '/a', acl: OPEN_ACL, expectedVersion: -1 },
  sessionsExpire: { kind: 'sessionsExpire', sessions: [] },
  sessionsCheckpoint: { kind: 'sessionsCheckpoint', checkpoints: [] },
  raiseLevel: { kind: 'raiseLevel', level: 1, limits, history: { id } },
  setLimits: { kind: 'setLimits', ...limits },
  planLevel: { kind: 'planLevel', plan: 'now' },
  nameHistory: { kind: 'nameHistory', id },
};

it('knows the level of every command that this release writes', () => {
  const levels = Object.values(COMMANDS).map((command) => {
    const guard = command.kind === 'setAcl' ? { attachment: 0, authIds: [] } : undefined;
    const needsSession = ['sessionClose', 'sessionAttach', 'setAcl'].includes(command.kind);
    const tag = encodeCommand(command, needsSession ? { session, guard } : {})[0]!;
    return [command.kind, levelOfKind(tag & KIND_MASK)] as const;
  });
  const later = levels.filter(([, level]) => level !== 0);
  expect(later).toEqual([
    ['createWithParents', 3],
    ['put', 3],
    ['sessionAttach', 4],
    ['setAcl', 4],
    ['sessionsCheckpoint', 5],
    ['setLimits', 1],
  ]);
  expect(levelOfKind(encodeCommand({ ...COMMANDS.put, ttlMs: 1 })[0]!)).toBe(8);
  expect(levelOfKind(encodeCommand({ ...COMMANDS.createWithParents, containers: true })[0]!)).toBe(8);
  expect(levelOfKind(KIND_AS)).toBe(LEVEL_OF_CALLERS);
});

it('knows no level of kinds that a later release may bring', () => {
  expect(levelOfKind(0)).toBeUndefined();
});
