/**
 * One event in a history of what clients saw. `checkHistory` checks histories from simulations and
 * from real processes. A history file has JSON lines, one record per line, in any order.
 *
 * ```json
 * {"kind":"set","client":"c1","op":1,"path":"/k","value":"a","start":1,"end":4,"zxid":4294967299}
 * {"kind":"set","client":"c2","path":"/k","value":"b","expected":3,"start":2,"error":"TIMEOUT"}
 * {"kind":"watch","client":"c1","watch":1,"event":"progress","zxid":4294967299,"at":5}
 * {"kind":"hold","client":"s1","lock":"/lock","token":4294967300,"acquired":6,"until":9}
 * ```
 *
 * A field that is not recorded is not checked. Unique values and recorded stats make the checks
 * stronger: they reveal the zxid of a write of unknown outcome whenever a client sees its value
 * together with an `mzxid` or `czxid`, or in a watch event.
 *
 * A znode that no call creates is assumed to have existed before the history began. However, every
 * child that a list returns must have been created by a call in the history.
 */
export type HistoryRecord = Call | WatchRecord | SessionRecord | HoldRecord | DigestRecord;

/** A client's request, and its response. */
export type Call = WriteCall | ReadCall;

export type WriteCall = CallBase &
  (
    | (CreateRequest & CreateAnswer & { readonly kind: 'create' })
    | (SetRequest & { readonly kind: 'set'; readonly version?: number | undefined })
    | (RemoveRequest & { readonly kind: 'delete' })
    | (RemoveRequest & { readonly kind: 'deleteRecursive'; readonly deleted?: number | undefined })
    | TransactionCall
    | { readonly kind: 'setQuota'; readonly path: string }
    /** Opens a session. The zxid of this call is the session's id. */
    | { readonly kind: 'sessionOpen' }
    | { readonly kind: 'sessionClose'; readonly session: number }
    | { readonly kind: 'registerWrite'; readonly value: string; readonly version?: number | undefined }
    | {
        readonly kind: 'registerGuess';
        readonly value: string;
        readonly matched?: boolean | undefined;
        /** The version of the value that the guess was compared with; 0 if there was none. */
        readonly version?: number | undefined;
      }
  );

export type ReadCall = CallBase & {
  /**
   * Default `linearizable`. `local` reads what the server has applied, and `atLeast` first waits
   * for a zxid that the client names.
   */
  readonly consistency?: Consistency | undefined;
  /** The zxid that an `atLeast` read waits for. */
  readonly atLeast?: number | undefined;
} & (
    | ReadItem
    /** Several reads that all see the state at the same zxid. */
    | { readonly kind: 'multiRead'; readonly reads: readonly ReadItem[] }
    /** Waits until the server has caught up with the leader, and returns only a zxid. */
    | { readonly kind: 'sync' }
    /** `value` is absent if the register was never written. */
    | {
        readonly kind: 'registerRead';
        readonly value?: string | undefined;
        readonly version?: number | undefined;
        readonly mzxid?: number | undefined;
      }
  );

export type Consistency = 'linearizable' | 'local' | 'atLeast';

interface CallBase {
  /** The caller. One client may have several calls in flight. */
  readonly client: string;
  /**
   * The call's sequence number in its client. The cluster must keep this order. If it is absent,
   * overlapping calls may take effect in any order.
   */
  readonly op?: number | undefined;
  /** The session in which the call was made. */
  readonly session?: number | undefined;
  /** When the call began, in any unit, on a clock that all clients of the history share. */
  readonly start: number;
  /**
   * When the response came. Absent if the outcome is unknown: the call may have taken effect at any
   * time after its start, or never. With `op`, a write still precedes its client's later writes.
   */
  readonly end?: number | undefined;
  /** The zxid of a write, or of the state that a read saw, as `epoch * 2^32 + counter`. */
  readonly zxid?: number | undefined;
  /** The error code of a write that was committed to the log, and rejected when it was applied. */
  readonly refused?: string | undefined;
  /**
   * The error code of a call that certainly had no effect, for a reason such as no quorum or
   * overload. No client may ever see such a write. Failed reads are ignored.
   */
  readonly failed?: string | undefined;
  /** The error that a call of unknown outcome got. It is informational, and not checked. */
  readonly error?: string | undefined;
  /** The fencing token that the write carried. */
  readonly token?: number | undefined;
}

/** A znode's data as text. Null differs from the empty string. */
export type Value = string | null;

export type CreateMode =
  | 'persistent'
  | 'ephemeral'
  | 'persistentSequential'
  | 'ephemeralSequential'
  | 'container'
  | 'ttl'
  | 'ttlSequential';

export interface CreateRequest {
  readonly path: string;
  readonly value: Value;
  /** Default `persistent`. An ephemeral needs `session` in its call. */
  readonly mode?: CreateMode | undefined;
  readonly ifAbsent?: boolean | undefined;
  /** The earliest time at which a TTL znode may expire. Default: the start of its call. */
  readonly expiresFrom?: number | undefined;
}

export interface CreateAnswer {
  /** The full path that a sequential create produced. */
  readonly name?: string | undefined;
  /** True if a create with `ifAbsent` found an existing znode. */
  readonly existed?: boolean | undefined;
}

export interface SetRequest {
  readonly path: string;
  readonly value: Value;
  /** The expected version. Absent or -1 matches any version. */
  readonly expected?: number | undefined;
}

export interface RemoveRequest {
  readonly path: string;
  /** The expected version. Absent or -1 matches any version. */
  readonly expected?: number | undefined;
}

export type Compare = {
  readonly path: string;
  /** How the znode's field is compared with the operand. Default `=`. */
  readonly operator?: '=' | '!=' | '<' | '>' | undefined;
} & (
  | { readonly target: 'version' | 'cversion' | 'czxid' | 'mzxid'; readonly operand: number }
  | { readonly target: 'value'; readonly operand: Value }
  | { readonly target: 'exists'; readonly operand: boolean }
);

export type Step =
  | (CreateRequest & { readonly kind: 'create' })
  | (SetRequest & { readonly kind: 'set' })
  | (RemoveRequest & { readonly kind: 'delete' | 'deleteRecursive' | 'check' })
  | { readonly kind: 'checkAbsent' | 'get' | 'exists'; readonly path: string };

export type StepResult =
  | { readonly kind: 'created'; readonly name?: string | undefined; readonly existed?: boolean | undefined }
  | { readonly kind: 'set'; readonly version?: number | undefined }
  | { readonly kind: 'deleted'; readonly deleted?: number | undefined }
  | { readonly kind: 'got'; readonly value?: Value | undefined; readonly version?: number | undefined }
  /** `version` is absent if the znode does not exist. */
  | { readonly kind: 'existed'; readonly version?: number | undefined }
  | { readonly kind: 'ok' }
  | { readonly kind: 'failed'; readonly code: string };

export interface TransactionCall {
  readonly kind: 'transaction';
  readonly compares?: readonly Compare[] | undefined;
  readonly then: readonly Step[];
  readonly else?: readonly Step[] | undefined;
  readonly branch?: 'then' | 'else' | undefined;
  readonly committed?: boolean | undefined;
  readonly results?: readonly StepResult[] | undefined;
}

/**
 * One read and its result. If the result (`value`, `version`, `entries` or `count`) is absent, the
 * znode did not exist.
 */
export type ReadItem =
  | ({ readonly kind: 'get'; readonly path: string; readonly value?: Value | undefined } & Seen)
  | ({ readonly kind: 'exists'; readonly path: string } & Seen)
  | ChildrenItem
  /** Counts the descendants, without the znode itself. */
  | { readonly kind: 'count'; readonly path: string; readonly count?: number | undefined };

export interface ChildrenItem {
  readonly kind: 'children';
  readonly path: string;
  /** The children, as names or with their data and stat, sorted by the bytes of their names. */
  readonly entries?: readonly (string | ChildEntry)[] | undefined;
  /** For a page of children: only names after this one are listed. */
  readonly startAfter?: string | undefined;
  /** True if more children may follow this page. */
  readonly more?: boolean | undefined;
}

export interface ChildEntry extends Seen {
  readonly name: string;
  readonly value?: Value | undefined;
}

/** The fields of a znode's stat that a client saw. */
export interface Seen {
  readonly version?: number | undefined;
  readonly czxid?: number | undefined;
  readonly mzxid?: number | undefined;
}

/** One step of a watch. The records are in the order in which the consumer received the steps. */
export type WatchRecord = {
  readonly kind: 'watch';
  readonly client: string;
  /** Unique within the client. A watch keeps its name when it resumes on another server. */
  readonly watch: string | number;
  /** When the watch's consumer received this notification. */
  readonly at: number;
} & (
  | {
      readonly event: 'opened';
      readonly path: string;
      readonly scope: 'node' | 'children' | 'subtree';
      readonly types?: readonly ChangeType[] | undefined;
      /** The watch delivers every change after this zxid. */
      readonly since: number;
    }
  | { readonly event: 'batch'; readonly zxid: number; readonly events: readonly WatchedChange[] }
  /** The state of the whole scope at this zxid, which replaces the changes since the last step. */
  | { readonly event: 'reset'; readonly zxid: number; readonly nodes: readonly SnapshotNode[] }
  /** All changes up to this zxid have been delivered. */
  | { readonly event: 'progress'; readonly zxid: number }
);

export type ChangeType = 'created' | 'set' | 'deleted';

export interface WatchedChange {
  readonly type: ChangeType;
  readonly path: string;
  /** The new data, if the watch asked for it. Absent for a deletion. */
  readonly value?: Value | undefined;
  /** The znode's version. For a deletion, its last version. */
  readonly version?: number | undefined;
  /** The previous data, if the watch asked for it. Absent for a creation. */
  readonly previous?: Value | undefined;
}

export interface SnapshotNode extends Seen {
  readonly path: string;
  readonly value?: Value | undefined;
}

/**
 * An event in a session's life.
 *
 * - `expired`: the client considers the session expired, by its own clock.
 * - `closed`: the client has started to close it.
 * - `gone`: the client's process has ended.
 * - `ended`: the cluster ended the session at this zxid. An observer records this, not the client.
 */
export type SessionRecord = {
  readonly kind: 'session';
  readonly client: string;
  /** The session id, which is the zxid that opened the session. */
  readonly session: number;
  readonly at: number;
} & (
  | { readonly event: 'opened'; readonly timeoutMs?: number | undefined }
  | { readonly event: 'state'; readonly state: string }
  | { readonly event: 'expired' | 'closed' | 'gone' }
  | { readonly event: 'ended'; readonly zxid: number }
);

/** A period in which a client held a lock, a leadership or a semaphore permit. */
export interface HoldRecord {
  readonly kind: 'hold';
  readonly client: string;
  /** The name of the lock, which all contenders share. */
  readonly lock: string;
  /** The number of clients that may hold the lock at the same time. Default 1. */
  readonly permits?: number | undefined;
  readonly token: number;
  /** When the holder learned that it had the lock. */
  readonly acquired: number;
  /**
   * The last moment at which the holder considered the lock held: before its signal was aborted or
   * its release began. Absent if it held the lock until the end of the history.
   */
  readonly until?: number | undefined;
}

/** The digest of a server's state at a zxid. */
export interface DigestRecord {
  readonly kind: 'digest';
  readonly server: number;
  readonly zxid: number;
  readonly digest: string;
}

const WRITES: ReadonlySet<string> = new Set<WriteCall['kind']>([
  'create',
  'set',
  'delete',
  'deleteRecursive',
  'transaction',
  'setQuota',
  'sessionOpen',
  'sessionClose',
  'registerWrite',
  'registerGuess',
]);

const READS: ReadonlySet<string> = new Set<ReadCall['kind']>([
  'get',
  'exists',
  'children',
  'count',
  'multiRead',
  'sync',
  'registerRead',
]);

export function isWrite(record: HistoryRecord): record is WriteCall {
  return WRITES.has(record.kind);
}

export function isRead(record: HistoryRecord): record is ReadCall {
  return READS.has(record.kind);
}

export function isCall(record: HistoryRecord): record is Call {
  return isWrite(record) || isRead(record);
}

/** Whether a call must be linearizable: any write, and any read that asks for no less. */
export function isLinearizable(call: Call): boolean {
  return isWrite(call) || call.consistency === undefined || call.consistency === 'linearizable';
}

/** Whether the caller got a definite response: the call took effect, or was rejected in order. */
export function isAnswered(call: Call): boolean {
  return call.end !== undefined && call.failed === undefined;
}

/** Whether a call's outcome is unknown: it got no response, and may have taken effect. */
export function isUnknown(call: Call): boolean {
  return call.end === undefined && call.failed === undefined;
}

/** Formats a zxid, given as a number, as `epoch:counter`. */
export function formatZxidNumber(zxid: number): string {
  return `${Math.floor(zxid / 2 ** 32)}:${zxid % 2 ** 32}`;
}
