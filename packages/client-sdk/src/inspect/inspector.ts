import {
  InspectService,
  LockMode as ProtoMode,
  type DescribeZnodeResponse,
  type ListAttributesResponse,
  type ListLocksResponse,
  type LockEntry as ProtoEntry,
  type SessionInfo as ProtoSession,
} from '@zkl/protocol/lean-inspect';
import type { CallOptions } from '../base/api/call-options.ts';
import { pause } from '../recipes/internal/retry.ts';
import type { Client } from '../client/api/client.ts';
import { isZklError, makeError } from '../base/api/zkl-error.ts';
import { checkArguments, checkCallOptions } from '../base/options/call-arguments.ts';
import type { Caller } from '../engine/caller.ts';
import type { ClusterAccess } from '../engine/cluster-access.ts';
import { requireHeader } from '../engine/cluster/unary-request.ts';
import { fieldsOf } from '../engine/codec/cluster-codec.ts';
import { badArguments, flag, describeValue, integerOption, zxid } from '../base/options/validate.ts';
import { toClientList, type ClientList } from './clients.ts';
import type { AttributesPage, ListAttributesOptions, Overview, ZnodeDescription } from './overview-types.ts';
import { toOverview } from './overview.ts';
import type {
  EndSessionOptions,
  ListLocksOptions,
  ListSessionsOptions,
  LockEntry,
  LockMode,
  LockPage,
  SessionInfo,
  SessionPage,
} from './session-types.ts';

const { overview, listClients, listSessions, listLocks, describeZnode, listAttributes, endSession } =
  InspectService.method;

/** How often `endSession` repeats its request, because a new leader does not know of it. */
const REPEAT_MS = 500;
const REPEAT_MS_MIN = 50;
/** A server has at most 16 queries pending at the leader. */
const ENDS_AT_ONCE = 8;

const MODES = new Map<ProtoMode, LockMode>([
  [ProtoMode.READ, 'read'],
  [ProtoMode.WRITE, 'write'],
  [ProtoMode.PERMIT, 'permit'],
]);

/**
 * Reports on the whole cluster through one server: its members, sessions and locks. The reports
 * need no quorum, and show that server's state, which may be behind the leader's.
 *
 * That server asks the others, so an inspector also works in browsers and through a tunnel.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { escapeControls, Inspector } from '@zkl/client-sdk/inspect';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const { locks } = await new Inspector(client).listLocks('/locks', { contended: true });
 * for (const { path, holders } of locks) {
 *   console.log(escapeControls(`${path}: ${holders[0]?.session?.client?.name}`));
 * }
 * ```
 */
export class Inspector {
  readonly #caller: Caller;
  readonly #access: ClusterAccess;

  constructor(client: Client) {
    // Reach into the client instead of adding methods, which would put this code into every bundle.
    const caller = (client as { caller?: Caller } | undefined)?.caller;
    if (caller === undefined || !('cluster' in client)) {
      throw badArguments('An Inspector needs a zkl client', 'Pass the object that createClient returns');
    }
    this.#caller = caller;
    this.#access = caller.clusterAccess;
  }

  /** Returns the status of every member. Needs the right `observe`. */
  async overview(options: CallOptions = {}): Promise<Overview> {
    checkArguments('overview(options)', options, arguments[1]);
    checkCallOptions('overview', options, []);
    return this.#access.read({ method: overview, isNew: true, result: toOverview }, options);
  }

  /**
   * Returns what each caller or address holds and sends, added up over the servers that respond.
   * Needs the right `observe`.
   */
  async listClients(options: CallOptions = {}): Promise<ClientList> {
    checkArguments('listClients(options)', options, arguments[1]);
    checkCallOptions('listClients', options, []);
    return this.#access.read({ method: listClients, isNew: true, result: toClientList }, options);
  }

  /**
   * Returns one page of the open sessions. Needs the right `observe`. With the option `chroot`,
   * ephemeral znodes outside of the client's root are left out.
   */
  async listSessions(options: ListSessionsOptions = {}): Promise<SessionPage> {
    checkArguments('listSessions(options)', options, arguments[1]);
    checkCallOptions('listSessions', options, ['sessionIds', 'pageSize', 'cursor', 'ephemeralsMax']);
    const { sessionIds } = options;
    if (sessionIds !== undefined && !Array.isArray(sessionIds))
      throw badArguments(`Invalid sessionIds: ${describeValue(sessionIds)}`, 'Pass an array');
    // Each server orders its sessions differently, so a cursor names the server that it is from.
    const cursor = /^(?:(\d{1,10}):(\d{1,9}))?$/.exec(text('cursor', options.cursor));
    if (cursor === null)
      throw badArguments(`Invalid cursor: ${describeValue(options.cursor)}`, 'Pass the `next` of a page');
    const request = {
      // An empty list would mean all sessions, and no session has the id 0.
      sessionIds: sessionIds?.length === 0 ? [0n] : Array.from(sessionIds ?? [], requireSessionId),
      pageSize: integerOption('pageSize', options.pageSize, 1, 500, 100),
      cursor: Number(cursor[2] ?? 0),
      ephemeralsMax: integerOption('ephemeralsMax', options.ephemeralsMax, 0, 1_000, 3),
    };
    const from = Number(cursor[1] ?? 0);
    const isKnown = this.#access.router.byServerId(from) !== undefined;
    const { serverId, nextCursor, ...page } = await this.#access.read(
      {
        method: listSessions,
        isNew: true,
        route: isKnown && this.#access.options.discover ? { kind: 'server', serverId: from } : { kind: 'any' },
        request: () => request,
        result: ({ header, sessions, nextCursor, total }) => {
          const { serverId } = requireHeader(header);
          return { serverId, total, nextCursor, sessions: sessions.map((session) => this.#toSession(session)) };
        },
      },
      options,
    );
    if (from !== 0 && from !== serverId) {
      throw badArguments(
        `The cursor is from server ${from}, but server ${serverId} responded`,
        'Start again at the first page',
      );
    }
    return { ...page, next: nextCursor === 0 ? undefined : `${serverId}:${nextCursor}` };
  }

  /**
   * Returns one page of the locks, read-write locks, semaphores and leader elections at or below
   * `path`: those of the SDK's recipes, of Curator and of kazoo. Needs the right `read` at `path`.
   * The queue of a scheduled job is listed only if `path` is that queue, or with `withJobs`. The
   * redlock adapter's locks come last, if `path` is the root of its client, or lies at or below its
   * `/redlock`.
   *
   * With more than 250,000 holders and waiters in the cluster, the call fails with
   * `TOO_MANY_NODES`. Each counts once for every 256 characters of its path.
   */
  async listLocks(path = '/', options: ListLocksOptions = {}): Promise<LockPage> {
    checkArguments('listLocks(path, options)', options, arguments[2]);
    checkCallOptions('listLocks', options, ['contended', 'contains', 'withJobs', 'pageSize', 'cursor', 'entriesMax']);
    const request = {
      path: this.#caller.rooted(path),
      pageSize: integerOption('pageSize', options.pageSize, 1, 200, 50),
      cursor: text('cursor', options.cursor),
      contended: flag('contended', options.contended, false),
      contains: text('contains', options.contains),
      withJobs: flag('withJobs', options.withJobs, false),
      entriesMax: integerOption('entriesMax', options.entriesMax, 1, 250, 10),
    };
    const result = (reply: ListLocksResponse): LockPage => this.#toLockPage(reply);
    return this.#access.read({ method: listLocks, isNew: true, path, request: () => request, result }, options);
  }

  /**
   * Returns what the stat of a znode does not show. The znode need not exist. Needs the right
   * `read` at `path`.
   */
  async describeZnode(path: string, options: CallOptions = {}): Promise<ZnodeDescription> {
    checkArguments('describeZnode(path, options)', options, arguments[2]);
    checkCallOptions('describeZnode', options, []);
    const request = { path: this.#caller.rooted(path) };
    const result = ({ container, ttlMs, changesSinceMs }: DescribeZnodeResponse): ZnodeDescription => ({
      container,
      ttlMs: Number(ttlMs) || undefined,
      changesSinceMs: changesSinceMs || undefined,
    });
    return this.#access.read({ method: describeZnode, isNew: true, path, request: () => request, result }, options);
  }

  /**
   * Returns one page of the znodes at or below `path` that are containers, or have a TTL, a quota
   * or a ZooKeeper ACL. Needs the right `read` at `path`.
   */
  async listAttributes(path: string, options: ListAttributesOptions = {}): Promise<AttributesPage> {
    checkArguments('listAttributes(path, options)', options, arguments[2]);
    checkCallOptions('listAttributes', options, ['cursor', 'atLeast']);
    const request = {
      path: this.#caller.rooted(path),
      cursor: text('cursor', options.cursor),
      atLeastZxid: zxid('atLeast', options.atLeast),
    };
    const result = ({ header, znodes, nextCursor, featureLevel }: ListAttributesResponse): AttributesPage => ({
      zxid: requireHeader(header).zxid,
      featureLevel,
      znodes: znodes.map(({ path: full, czxid, container, ttlMs, hasQuota, hasAcl }) => ({
        path: this.#caller.unrooted(full),
        ...{ czxid, container, ttlMs: Number(ttlMs) || undefined, hasQuota, hasAcl },
      })),
      next: nextCursor || undefined,
    });
    return this.#access.read({ method: listAttributes, isNew: true, path, request: () => request, result }, options);
  }

  /**
   * Ends another client's session, and resolves when it is gone. That takes up to the session's
   * timeout: the leader rejects the session's heartbeats and lets it expire, so that its client has
   * given up its locks before the next waiter gets them. Its process is not stopped: a holder that
   * ignores its signal keeps working. Needs the right `operate`, and a quorum.
   *
   * That holds for clients of this SDK. A ZooKeeper client is disconnected before its locks are
   * released, but its lock recipe may not notice that in time.
   *
   * `timeoutMs` applies to each request. If the call fails or is aborted, the session may live on.
   *
   * @returns False if the session did not exist.
   */
  async endSession(sessionId: bigint, options: EndSessionOptions = {}): Promise<boolean> {
    checkArguments('endSession(sessionId, options)', options, arguments[2]);
    checkCallOptions('endSession', options, ['onProgress']);
    return (await this.endSessions([sessionId], options)) > 0;
  }

  /**
   * Like {@link endSession}, for any number of sessions at once. `onProgress` gets the time until
   * the last one expires.
   *
   * @returns How many of them existed.
   */
  async endSessions(sessionIds: readonly bigint[], options: EndSessionOptions = {}): Promise<number> {
    checkArguments('endSessions(sessionIds, options)', options, arguments[2]);
    checkCallOptions('endSessions', options, ['onProgress']);
    if (!Array.isArray(sessionIds))
      throw badArguments(`Invalid sessionIds: ${describeValue(sessionIds)}`, 'Pass an array');
    const left = new Set(Array.from(sessionIds, requireSessionId));
    const existed = new Set<bigint>();
    let history = this.#access.clusterUuids.id;
    /** The epoch of each session's last request. A leader of another epoch does not know of it. */
    const epochs = new Map<bigint, number>();
    let latest: { sessionId?: bigint; expiresInMs: number } = { expiresInMs: 0 };
    const endOne = async (sessionId: bigint): Promise<void> => {
      const request = { sessionId, history };
      const { expiresInMs, header } = await this.#access.read(
        { method: endSession, isNew: true, write: 'idempotent', request: () => request, result: (reply) => reply },
        options,
      );
      if (expiresInMs === undefined) left.delete(sessionId);
      else existed.add(sessionId);
      // If the cluster is replaced meanwhile, the same id belongs to another client's session.
      history = requireHeader(header).history;
      epochs.set(sessionId, requireHeader(header).epoch);
      if (expiresInMs !== undefined && expiresInMs >= latest.expiresInMs) latest = { sessionId, expiresInMs };
    };
    const endEach = async (waiting: bigint[]): Promise<void> => {
      while (waiting.length > 0) {
        for (const result of await Promise.allSettled(waiting.splice(-ENDS_AT_ONCE).map(endOne)))
          if (result.status === 'rejected') throw existed.size > 0 ? asUnknown(result.reason) : result.reason;
      }
    };
    for (;;) {
      // Only the session that expires last is polled, until it is gone or there is a new leader.
      const polled = latest.sessionId;
      latest = { expiresInMs: 0 };
      if (polled !== undefined) await endEach([polled]);
      const epoch = polled !== undefined && left.has(polled) ? epochs.get(polled) : -1;
      await endEach([...left].filter((sessionId) => epochs.get(sessionId) !== epoch));
      if (left.size === 0) return existed.size;
      options.onProgress?.(latest.expiresInMs);
      // An abort ends the pause early, and the next request then reports it.
      await pause(options.signal, Math.min(REPEAT_MS, latest.expiresInMs + REPEAT_MS_MIN));
    }
  }

  #toLockPage({ locks, sessions, nextCursor }: ListLocksResponse): LockPage {
    const byId = new Map(sessions.map((session) => [session.sessionId, this.#toSession(session)]));
    const toEntry = ({ path, mode, sessionId, czxid, createdAtMs, data, ...entry }: ProtoEntry): LockEntry => ({
      path: this.#relative(path) ?? path,
      mode: MODES.get(mode) ?? 'exclusive',
      sessionId,
      token: czxid,
      createdAtMs,
      data,
      ...(entry.longDataBytes > 0 && { longData: { bytes: entry.longDataBytes, start: entry.longDataStart } }),
      ...(entry.reportsWaits && { waitsFor: entry.waitsFor.flatMap((each) => this.#relative(each) ?? []) }),
      session: byId.get(sessionId),
    });
    return {
      locks: locks.map(({ conflictingKinds, ...lock }) => ({
        ...fieldsOf(lock),
        ...(conflictingKinds.length > 0 && { conflictingKinds }),
        path: this.#relative(lock.path) ?? '/',
        holders: lock.holders.map(toEntry),
        waiters: lock.waiters.map(toEntry),
      })),
      next: nextCursor || undefined,
    };
  }

  #toSession({ client, ephemerals, expiresInMs, isLease, ...session }: ProtoSession): SessionInfo {
    const { name = '', caller = '', address = '', protocol = '', serverId = 0, connected = false } = client ?? {};
    return {
      ...fieldsOf(session),
      ephemerals: ephemerals.flatMap((path) => this.#relative(path) ?? []),
      client: client && { name, caller, address, protocol, serverId, connected },
      expiresInMs,
      // Clients of zkl send four heartbeats per timeout, and those of ZooKeeper three.
      silent: expiresInMs !== undefined && expiresInMs < session.timeoutMs / 2,
      ...(isLease && { isLease }),
    };
  }

  /** The path as seen from the client's root, or undefined if it is outside. */
  #relative(path: string): string | undefined {
    const { chroot } = this.#access.options;
    return `${path}/`.startsWith(`${chroot}/`) ? path.slice(chroot.length) || '/' : undefined;
  }
}

/** An earlier request has taken effect, whatever became of the one that failed. */
function asUnknown(error: unknown): unknown {
  if (!isZklError(error)) return error;
  return makeError({
    code: error.code,
    message: `${error.message.replace(/\.?$/, '.')} The session may or may not end`,
    outcome: 'unknown',
    retryable: error.retryable,
    cause: error,
  });
}

function requireSessionId(id: unknown): bigint {
  if (typeof id === 'bigint' && id === BigInt.asUintN(64, id)) return id;
  throw badArguments(
    `Invalid session id: ${describeValue(id)}`,
    'Pass a bigint, such as the `ephemeralOwner` of a stat',
  );
}

function text(name: string, value: unknown = ''): string {
  if (typeof value === 'string') return value;
  throw badArguments(`Invalid ${name}: ${describeValue(value)}`, 'Pass a string');
}
