// The rights that each kind of call requires. A call that has no entry here is denied.
import { REGISTER_PATH } from '@zkl/state-machine';
import * as w from '@zkl/wire';
import { COMMAND_KINDS, type KindName } from '@zkl/wire/internal';
import { ADMIN, EXISTS, READ, WRITE } from './rights.ts';

/** A requirement that does not depend on a path. These strings appear in error messages. */
export type Need =
  | 'nothing'
  | 'no wrong credentials'
  | 'any grant'
  | 'write somewhere'
  | 'observe'
  | 'operate'
  | 'to be a server';

/** The rights that a command, a transaction step, a query or another operation requires. */
export interface Requirement {
  /** The name of the operation in the audit log and in error messages. */
  readonly method: string;
  readonly need?: Need;
  /** The rights required at the operation's path, as bits from `rights.ts`. */
  readonly rights?: number;
  /** A fixed path to check, for operations that have no path argument. */
  readonly path?: string;
}

/** The requirement of an operation that has no entry. No client can meet it. */
export const UNKNOWN: Requirement = { method: 'Unknown', need: 'to be a server' };

function methods(service: string, need: Need, ...names: string[]): [string, Need][] {
  return names.map((name) => [`/${service}/${name}`, need]);
}

/**
 * Requirements by HTTP request path. The commands and queries inside a call are then checked
 * individually.
 */
export const METHOD_NEEDS: ReadonlyMap<string, Need> = new Map([
  ...methods('zkl.v1.ZnodeService', 'any grant', 'Get', 'Exists', 'ListChildren', 'MultiRead', 'Count', 'GetQuota'),
  ...methods('zkl.v1.ZnodeService', 'any grant', 'Create', 'Set', 'Delete', 'DeleteRecursive', 'Transact', 'SetQuota'),
  ...methods('zkl.v1.ZnodeService', 'any grant', 'Put'),
  ...methods('zkl.v1.HistoryService', 'any grant', 'GetHistory'),
  ...methods('zkl.v1.RegisterService', 'any grant', 'Read', 'Write', 'Guess'),
  ...methods('zkl.v1.WatchService', 'any grant', 'Watch'),
  ...methods('zkl.v1.SessionService', 'any grant', 'Open', 'Attach', 'Exchange', 'ReportWaits'),
  // These also need the session's secret. A heartbeat needs more: see `Permit.checkHeartbeat`.
  ...methods('zkl.v1.SessionService', 'no wrong credentials', 'KeepAlive', 'Close'),
  ...methods('zkl.v1.LockService', 'any grant', 'Acquire', 'Renew'),
  // Like Close, it needs only the secret, so that a caller who lost its grant can still release.
  ...methods('zkl.v1.LockService', 'no wrong credentials', 'Release'),
  ...methods('zkl.v1.ClusterService', 'any grant', 'ListMembers', 'GetLimits'),
  ...methods('zkl.v1.ClusterService', 'observe', 'Status', 'GetLevel'),
  ...methods('zkl.v1.ClusterService', 'operate', 'PlanLevel', 'SetLimits', 'RemoveMembers', 'TransferLeadership'),
  ...methods('zkl.v1.InspectService', 'any grant', 'ListLocks', 'ListJobs', 'DescribeZnode', 'ListAttributes'),
  ...methods('zkl.v1.InspectService', 'observe', 'Overview', 'ListSessions', 'ListClients', 'CheckData'),
  ...methods('zkl.v1.InspectService', 'any grant', 'ListChanges'),
  ...methods('zkl.v1.InspectService', 'operate', 'EndSession'),
  ...methods('zkl.v1.BackupService', 'operate', 'Backup', 'ReadLog'),
  ...methods('zkl.v1.AuthService', 'nothing', 'Authenticate', 'WhoAmI'),
  ...methods('grpc.health.v1.Health', 'nothing', 'Check', 'List', 'Watch'),
  ...methods('grpc.reflection.v1.ServerReflection', 'any grant', 'ServerReflectionInfo'),
  ...methods('grpc.reflection.v1alpha.ServerReflection', 'any grant', 'ServerReflectionInfo'),
  ['/metrics', 'observe'],
]);

/** False for a method that any client can call, whatever the policy says. */
export function needsGrant(path: string): boolean {
  const need = METHOD_NEEDS.get(path);
  return need !== 'nothing' && need !== 'no wrong credentials';
}

/**
 * Requirements of commands and transaction steps. A create also needs `read` if it has `ifAbsent`,
 * and is checked at its parent if it is sequential. A command that changes no znode still uses
 * space in the log and in the deduplication table, which all callers share, so it needs `write
 * somewhere`.
 */
const NEEDS_BY_KIND: Readonly<Record<KindName, Requirement>> = {
  create: { method: 'Create', rights: WRITE },
  createWithParents: { method: 'CreateWithParents', rights: WRITE },
  createWithContainers: { method: 'Create', rights: WRITE },
  put: { method: 'Put', rights: WRITE },
  putWithTtl: { method: 'Put', rights: WRITE },
  set: { method: 'Set', rights: WRITE },
  delete: { method: 'Delete', rights: WRITE },
  deleteRecursive: { method: 'DeleteRecursive', rights: WRITE },
  setAcl: { method: 'SetAcl', rights: WRITE },
  setQuota: { method: 'SetQuota', rights: ADMIN },
  transaction: { method: 'Transact', need: 'write somewhere' },
  advanceSequence: { method: 'AdvanceSequence', rights: WRITE },
  check: { method: 'Check', rights: READ },
  checkAbsent: { method: 'CheckAbsent', rights: READ },
  get: { method: 'Get', rights: READ },
  exists: { method: 'Exists', rights: EXISTS },
  registerWrite: { method: 'Write', rights: WRITE, path: REGISTER_PATH },
  registerGuess: { method: 'Guess', need: 'write somewhere', rights: READ, path: REGISTER_PATH },
  sessionOpen: { method: 'Open', need: 'write somewhere' },
  sessionClose: { method: 'Close' },
  setLimits: { method: 'SetLimits', need: 'operate' },
  planLevel: { method: 'PlanLevel', need: 'operate' },
  as: { method: 'As', need: 'to be a server' },
  keepsQuotas: { method: 'KeepsQuotas', need: 'to be a server' },
  guarded: { method: 'Guarded', need: 'to be a server' },
  sessionAttach: { method: 'Attach', need: 'to be a server' },
  reap: { method: 'Reap', need: 'to be a server' },
  sessionsExpire: { method: 'Expire', need: 'to be a server' },
  sessionsCheckpoint: { method: 'Checkpoint', need: 'to be a server' },
  raiseLevel: { method: 'RaiseLevel', need: 'to be a server' },
  nameHistory: { method: 'NameHistory', need: 'to be a server' },
};

export const KIND_NEEDS: ReadonlyMap<number, Requirement> = new Map(
  Object.entries(COMMAND_KINDS).map(([name, { number }]) => [number, NEEDS_BY_KIND[name as KindName]]),
);

export const QUERY_NEEDS: ReadonlyMap<number, Requirement> = new Map<number, Requirement>([
  [w.QUERY_GET, { method: 'Get', rights: READ }],
  [w.QUERY_EXISTS, { method: 'Exists', rights: EXISTS }],
  [w.QUERY_CHILDREN, { method: 'ListChildren', rights: READ }],
  [w.QUERY_COUNT, { method: 'Count', rights: READ }],
  [w.QUERY_QUOTA, { method: 'GetQuota', rights: READ }],
  [w.QUERY_REGISTER, { method: 'Read', rights: READ, path: REGISTER_PATH }],
  [w.QUERY_MULTI, { method: 'MultiRead', need: 'any grant' }],
]);

/**
 * Requirements of the operation classes on a session stream. Writes, reads and watches are then
 * also checked by their content.
 */
export const CLASS_NEEDS: ReadonlyMap<number, Requirement> = new Map<number, Requirement>([
  [w.CLASS_WRITE, { method: 'Write' }],
  [w.CLASS_READ, { method: 'Read' }],
  [w.CLASS_WATCH, { method: 'Watch' }],
  [w.CLASS_AWAIT_TURN, { method: 'AwaitTurn' }],
  [w.CLASS_CANCEL_WATCH, { method: 'CancelWatch' }],
  [w.CLASS_PROGRESS, { method: 'Progress' }],
  [w.CLASS_SYNC, { method: 'Sync', need: 'any grant' }],
]);

/** Requirements of operations that have no numeric kind in the wire format. */
export const NEEDS = {
  /**
   * Applies to a watch of any scope. A grant always covers the whole subtree, so it is enough to
   * check the watched path.
   */
  watch: { method: 'Watch', rights: READ },
  lease: { method: 'Acquire', rights: READ | WRITE },
  history: { method: 'GetHistory', rights: READ },
  /** The callers of a znode's versions. */
  callers: { method: 'GetHistory', need: 'observe' },
  describe: { method: 'DescribeZnode', rights: READ },
  attributes: { method: 'ListAttributes', rights: READ },
  changes: { method: 'ListChanges', rights: READ },
  jobs: { method: 'ListJobs', rights: READ },
  /** The paths of jobs, locks and quotas that have a problem. */
  problems: { method: 'CheckData', rights: READ },
  locks: { method: 'ListLocks', rights: READ },
  /** The names, callers and addresses of lock holders and waiters. */
  clients: { method: 'ListLocks', need: 'observe' },
  backup: { method: 'Backup', rights: READ, path: '/' },
  readLog: { method: 'ReadLog', rights: READ, path: '/' },
  comparison: { method: 'Transact', rights: READ },
  largeMessage: { method: 'LargeMessage', need: 'any grant' },
  streamWithoutSession: { method: 'Attach', need: 'any grant' },
  /**
   * A write for a session that has expired or closed. Its secret cannot be verified, and the write
   * would still be logged, so it needs a grant.
   */
  writeOfEndedSession: { method: 'Close', need: 'write somewhere' },
} as const satisfies Record<string, Requirement>;
