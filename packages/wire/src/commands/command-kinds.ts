import * as k from './command-layout.ts';
import type { CommandReader } from './command-reader.ts';
import type { Command, TransactionOperation } from './commands.ts';
import * as r from './cluster-commands.ts';

/** The commands, the steps of a transaction, and the prefixes of a command. */
export type KindName =
  | Command['kind']
  | TransactionOperation['kind']
  | 'putWithTtl'
  | 'createWithContainers'
  | 'as'
  | 'guarded'
  | 'keepsQuotas';

/** A row of `COMMAND_KINDS`. */
export interface CommandKind {
  readonly number: number;
  /** The feature level that a cluster needs before its log may contain this kind. */
  readonly level: number;
  /** Who may encode it. `transaction`: any client, but only as a step of a transaction. */
  readonly sender: 'client' | 'transaction' | 'zookeeper' | 'server';
  /** Released state machines skip the level check for this kind, so all later ones must too. */
  readonly isAppliedBelowLevel?: true;
}

/** Every kind of write. The level of a released kind decides replicated results: never edit it. */
export const COMMAND_KINDS: Readonly<Record<KindName, CommandKind>> = {
  create: { number: k.KIND_CREATE, level: 0, sender: 'client' },
  set: { number: k.KIND_SET, level: 0, sender: 'client' },
  delete: { number: k.KIND_DELETE, level: 0, sender: 'client' },
  deleteRecursive: { number: k.KIND_DELETE_RECURSIVE, level: 0, sender: 'client' },
  transaction: { number: k.KIND_TRANSACTION, level: 0, sender: 'client' },
  setQuota: { number: k.KIND_SET_QUOTA, level: 0, sender: 'client' },
  registerWrite: { number: k.KIND_REGISTER_WRITE, level: 0, sender: 'client' },
  registerGuess: { number: k.KIND_REGISTER_GUESS, level: 0, sender: 'client' },
  sessionOpen: { number: k.KIND_SESSION_OPEN, level: 0, sender: 'client' },
  sessionClose: { number: k.KIND_SESSION_CLOSE, level: 0, sender: 'client' },
  createWithParents: { number: k.KIND_CREATE_WITH_PARENTS, level: 3, sender: 'client', isAppliedBelowLevel: true },
  put: { number: k.KIND_PUT, level: 3, sender: 'client', isAppliedBelowLevel: true },
  putWithTtl: { number: k.KIND_PUT_WITH_TTL, level: 8, sender: 'client' },
  createWithContainers: { number: k.KIND_CREATE_WITH_CONTAINERS, level: 8, sender: 'client' },
  check: { number: k.KIND_CHECK, level: 0, sender: 'transaction' },
  checkAbsent: { number: k.KIND_CHECK_ABSENT, level: 0, sender: 'transaction' },
  get: { number: k.KIND_GET, level: 0, sender: 'transaction' },
  exists: { number: k.KIND_EXISTS, level: 0, sender: 'transaction' },
  advanceSequence: { number: k.KIND_ADVANCE_SEQUENCE, level: 5, sender: 'transaction' },
  guarded: { number: k.KIND_GUARDED, level: 4, sender: 'zookeeper' },
  setAcl: { number: k.KIND_SET_ACL, level: 4, sender: 'zookeeper' },
  reap: { number: k.KIND_REAP, level: 0, sender: 'server' },
  sessionsExpire: { number: k.KIND_SESSIONS_EXPIRE, level: 0, sender: 'server' },
  raiseLevel: { number: r.KIND_RAISE_LEVEL, level: 0, sender: 'server' },
  planLevel: { number: r.KIND_PLAN_LEVEL, level: 0, sender: 'server' },
  nameHistory: { number: r.KIND_NAME_HISTORY, level: 0, sender: 'server' },
  setLimits: { number: r.KIND_SET_LIMITS, level: 1, sender: 'server', isAppliedBelowLevel: true },
  as: { number: k.KIND_AS, level: 2, sender: 'server' },
  sessionAttach: { number: k.KIND_SESSION_ATTACH, level: 4, sender: 'server' },
  sessionsCheckpoint: { number: k.KIND_SESSIONS_CHECKPOINT, level: 5, sender: 'server' },
  keepsQuotas: { number: k.KIND_KEEPS_QUOTAS, level: 8, sender: 'server' },
};

/** `COMMAND_KINDS`, indexed by number. */
export const KINDS_BY_NUMBER: readonly (CommandKind | undefined)[] = Array.from(
  { length: k.KIND_MASK + 1 },
  (_, number) => Object.values(COMMAND_KINDS).find((kind) => kind.number === number),
);

/** The feature level below which the state machine treats a well-formed command as malformed. */
export function levelToApply({ kind, isGuarded, callerLength, advancesSequence, keepsQuotas }: CommandReader): number {
  const { level, isAppliedBelowLevel } = advancesSequence ? COMMAND_KINDS.advanceSequence : KINDS_BY_NUMBER[kind]!;
  const prefixLevel = isGuarded ? COMMAND_KINDS.guarded.level : callerLength >= 0 ? COMMAND_KINDS.as.level : 0;
  return Math.max(isAppliedBelowLevel ? 0 : level, prefixLevel, keepsQuotas ? COMMAND_KINDS.keepsQuotas.level : 0);
}
