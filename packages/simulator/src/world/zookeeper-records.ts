import type { RawRequest, RawResponse, WatchEvent } from '@zkl/zookeeper/testing';
import type { Effect, SessionRecord, Seen } from './checker-records.ts';

/** The kinds of ZooKeeper watches, as `setWatches2` lists them. The first three fire only once. */
export type WatchKind = 'data' | 'exists' | 'child' | 'persistent' | 'recursive';

/** A ZooKeeper request, and what the checkers must know about it. */
export interface Operation<T = unknown> {
  readonly kind: 'read' | 'write' | 'sync' | 'setWatches' | 'auth' | 'ping' | 'close';
  /** Describes the request in traces and violations. */
  readonly what: string;
  readonly request: RawRequest<T>;
  readonly path?: string;
  /** The error numbers that the request may get, including 0. A server at a limit may fail any. */
  readonly errors: readonly number[];
  /** The watch that the request sets on `path`, unless it fails. */
  readonly watch?: WatchKind | undefined;
  /** What the request changes if it succeeds. Each value is unique in the simulation. */
  readonly effects?: readonly Effect[];
  /** The znodes and child lists that a successful response shows. */
  seen?(value: T): readonly Seen[];
}

/** A ZooKeeper session. It counts as over whenever its client may not rely on it. */
export interface ZooKeeperSessionRecord extends SessionRecord {
  /** Whether the leader's timeout can have run out since the client's last input. */
  mayHaveTimedOut(): boolean;
  /** The paths whose ACL denies this client everything. */
  isDenied(path: string): boolean;
}

/** A connection that has received its connect response. */
export interface ConnectionRecord {
  readonly name: string;
  readonly session: ZooKeeperSessionRecord;
  /** The last zxid in the client's connect request. */
  readonly lastSeen: number;
  /** The requests without a response, oldest first. */
  readonly pending: readonly RequestRecord[];
}

/** A ZooKeeper request that a simulated client has sent. */
export interface RequestRecord {
  readonly connection: ConnectionRecord;
  /** The request's sequence number in its session. */
  readonly number: number;
  readonly operation: Operation;
  /** The last committed zxid when the request was sent. */
  readonly committedBefore: number;
}

/** A response. Unlike in the header, `error` is that of the failed operation if a multi fails. */
export interface Response<T = unknown> extends Pick<RawResponse<T>, 'error' | 'value'> {
  readonly zxid: number;
}

/** What checkers receive from ZooKeeper clients, in the order of the frames. */
export interface ZooKeeperChecker {
  onZooKeeperConnected?(connection: ConnectionRecord): void;
  /** A server has responded to a connect request that the session has expired. */
  onZooKeeperExpired?(session: ZooKeeperSessionRecord): void;
  onZooKeeperRequest?(request: RequestRecord): void;
  onZooKeeperResponse?(request: RequestRecord, response: Response): void;
  onZooKeeperEvent?(connection: ConnectionRecord, event: WatchEvent): void;
}

/** The unique values that an operation writes. */
export function valuesOf({ effects = [] }: Operation): string[] {
  return effects.flatMap(({ value }) => value ?? []);
}
