// The one table of what each call needs. What has no line here is refused.
import { REGISTER_PATH } from '@zkl/state-machine';
import * as w from '@zkl/wire';
import { ADMIN, EXISTS, READ, WRITE } from './rights.js';

/** What a caller needs, whatever the path is. The words stand in messages. */
export type Need =
  'nothing' | 'no wrong credentials' | 'any grant' | 'write somewhere' | 'observe' | 'operate' | 'to be a server';

/** What a command, a step of a transaction, a query or another operation needs. */
export interface Line {
  /** Its name in the audit log. */
  readonly method: string;
  readonly need?: Need;
  /** Rights at its path. */
  readonly rights?: number;
  /** The path, for what names none itself. */
  readonly path?: string;
}

/** Stands in for a line that is missing. */
export const UNKNOWN: Line = { method: 'Unknown', need: 'to be a server' };

function methods(service: string, need: Need, ...names: string[]): [string, Need][] {
  return names.map((name) => [`/${service}/${name}`, need]);
}

/** By the path of the request. The commands and queries of a call are then judged one by one. */
export const METHOD_NEEDS: ReadonlyMap<string, Need> = new Map([
  ...methods('zkl.v1.ZnodeService', 'any grant', 'Get', 'Exists', 'ListChildren', 'MultiRead', 'Count', 'GetQuota'),
  ...methods('zkl.v1.ZnodeService', 'any grant', 'Create', 'Set', 'Delete', 'DeleteRecursive', 'Transact', 'SetQuota'),
  ...methods('zkl.v1.HistoryService', 'any grant', 'GetHistory'),
  ...methods('zkl.v1.RegisterService', 'any grant', 'Read', 'Write', 'Guess'),
  ...methods('zkl.v1.WatchService', 'any grant', 'Watch'),
  ...methods('zkl.v1.SessionService', 'any grant', 'Open'),
  // The secret of the session counts, so a mistake in the grants takes no lock away.
  ...methods('zkl.v1.SessionService', 'no wrong credentials', 'KeepAlive', 'Close', 'Attach', 'Exchange'),
  ...methods('zkl.v1.ClusterService', 'any grant', 'ListMembers', 'GetLimits'),
  ...methods('zkl.v1.ClusterService', 'observe', 'Status', 'GetLevel'),
  ...methods('zkl.v1.ClusterService', 'operate', 'PlanLevel', 'SetLimits'),
  ...methods('zkl.v1.BackupService', 'operate', 'Backup', 'ReadLog'),
  ...methods('zkl.v1.AuthService', 'nothing', 'Authenticate', 'WhoAmI'),
  ...methods('grpc.health.v1.Health', 'nothing', 'Check', 'List', 'Watch'),
  ...methods('grpc.reflection.v1.ServerReflection', 'any grant', 'ServerReflectionInfo'),
  ...methods('grpc.reflection.v1alpha.ServerReflection', 'any grant', 'ServerReflectionInfo'),
  ['/metrics', 'observe'],
]);

/**
 * Commands and steps of transactions. A create also needs `read` with `ifAbsent`, and is judged at
 * its parent when it is sequential. What changes no node still takes a place in the log and in the
 * table of writers, which all callers share: it needs `write somewhere`.
 */
export const KIND_NEEDS: ReadonlyMap<number, Line> = new Map<number, Line>([
  [w.KIND_CREATE, { method: 'Create', rights: WRITE }],
  [w.KIND_SET, { method: 'Set', rights: WRITE }],
  [w.KIND_DELETE, { method: 'Delete', rights: WRITE }],
  [w.KIND_DELETE_RECURSIVE, { method: 'DeleteRecursive', rights: WRITE }],
  [w.KIND_SET_QUOTA, { method: 'SetQuota', rights: ADMIN }],
  [w.KIND_TRANSACTION, { method: 'Transact', need: 'write somewhere' }],
  [w.KIND_CHECK, { method: 'Check', rights: READ }],
  [w.KIND_CHECK_ABSENT, { method: 'CheckAbsent', rights: READ }],
  [w.KIND_GET, { method: 'Get', rights: READ }],
  [w.KIND_EXISTS, { method: 'Exists', rights: EXISTS }],
  [w.KIND_REGISTER_WRITE, { method: 'Write', rights: WRITE, path: REGISTER_PATH }],
  [w.KIND_REGISTER_GUESS, { method: 'Guess', need: 'write somewhere', rights: READ, path: REGISTER_PATH }],
  [w.KIND_SESSION_OPEN, { method: 'Open', need: 'write somewhere' }],
  [w.KIND_SESSION_CLOSE, { method: 'Close' }],
  [w.KIND_SET_LIMITS, { method: 'SetLimits', need: 'operate' }],
  [w.KIND_PLAN_LEVEL, { method: 'PlanLevel', need: 'operate' }],
  [w.KIND_AS, { method: 'As', need: 'to be a server' }],
  [w.KIND_REAP, { method: 'Reap', need: 'to be a server' }],
  [w.KIND_SESSIONS_EXPIRE, { method: 'Expire', need: 'to be a server' }],
  [w.KIND_RAISE_LEVEL, { method: 'RaiseLevel', need: 'to be a server' }],
  [w.KIND_NAME_HISTORY, { method: 'NameHistory', need: 'to be a server' }],
]);

export const QUERY_NEEDS: ReadonlyMap<number, Line> = new Map<number, Line>([
  [w.QUERY_GET, { method: 'Get', rights: READ }],
  [w.QUERY_EXISTS, { method: 'Exists', rights: EXISTS }],
  [w.QUERY_CHILDREN, { method: 'ListChildren', rights: READ }],
  [w.QUERY_COUNT, { method: 'Count', rights: READ }],
  [w.QUERY_QUOTA, { method: 'GetQuota', rights: READ }],
  [w.QUERY_REGISTER, { method: 'Read', rights: READ, path: REGISTER_PATH }],
  [w.QUERY_MULTI, { method: 'MultiRead', need: 'any grant' }],
]);

/** Operations of a stream. A write, a read and a watch are then judged by what they hold. */
export const CLASS_NEEDS: ReadonlyMap<number, Line> = new Map<number, Line>([
  [w.CLASS_WRITE, { method: 'Write' }],
  [w.CLASS_READ, { method: 'Read' }],
  [w.CLASS_WATCH, { method: 'Watch' }],
  [w.CLASS_CANCEL_WATCH, { method: 'CancelWatch' }],
  [w.CLASS_PROGRESS, { method: 'Progress' }],
  [w.CLASS_SYNC, { method: 'Sync', need: 'any grant' }],
]);

/** What has no number on the wire. */
export const NEEDS = {
  /** Of any scope: grants have no holes, so the top answers for the subtree. */
  watch: { method: 'Watch', rights: READ },
  history: { method: 'GetHistory', rights: READ },
  backup: { method: 'Backup', rights: READ, path: '/' },
  readLog: { method: 'ReadLog', rights: READ, path: '/' },
  comparison: { method: 'Transact', rights: READ },
  streamWithoutSession: { method: 'Attach', need: 'any grant' },
  /** No secret can be checked any more, and the write would still go into the log. */
  writeOfEndedSession: { method: 'Close', need: 'write somewhere' },
} as const satisfies Record<string, Line>;
