/**
 * No command sets a znode on the condition that it has a certain TTL, and a stat does not show the
 * TTL. But a znode's TTL never changes, so its czxid can stand for it:
 *
 * 1. Create the znode if it is absent. Otherwise the reply has the czxid of the existing one.
 * 2. Ask for that znode's TTL, unless the client knows it from an earlier put.
 * 3. Set the znode if it still has that czxid. Otherwise it has expired or was replaced: go to 1.
 *
 * A step either is the whole write or changes nothing. A heartbeat begins at 3, and is one write.
 */
import { describeZnodeMethod } from '@zkl/protocol/lean';
import type { ClientCommand, PutCommand, Reply } from '@zkl/wire';
import type { CallOptions } from '../../base/api/call-options.js';
import type { PutResult, Stat } from '../../base/api/results.js';
import { makeError, type ZklError } from '../../base/api/zkl-error.js';
import { backgroundTimeout } from '../../base/process-hold.js';
import { toZxid } from '../../base/zxid.js';
import type { Caller } from '../../engine/caller.js';
import type { ClusterAccess } from '../../engine/cluster-access.js';
import { requireHeader } from '../../engine/cluster/question.js';
import { toPutResult, toStat } from '../../engine/codec/results.js';
import type { Origin, WriteSteps } from '../../engine/shared/operation.js';
import { createReplyOf } from './create-reply.js';

/** A put of a znode that the client has forgotten takes all three steps. */
const KNOWN_MAX = 10_000;
/** The delay before a server is asked again that has not yet applied the creation of a znode. */
const CATCH_UP_MS = 20;

/** What never changes about the znode with this czxid. A `ttlMs` of 0 is none. */
interface Kind {
  readonly czxid: bigint;
  readonly ttlMs: number;
  readonly container?: boolean;
}

/** For each client, the znodes that it has put, by cluster UUID and path, the latest last. */
const knownByClient = new WeakMap<ClusterAccess, Map<string, Kind>>();

/** @param path - The application's path, without the chroot. */
export function putWithTtl(
  caller: Caller,
  put: PutCommand,
  path: string,
  ttlMs: number,
  options: CallOptions,
): Promise<PutResult> {
  const steps = new TtlPut(caller.clusterAccess, put, path, ttlMs);
  const toResult = (reply: Reply, origin: Origin): PutResult =>
    steps.finish(toPutResult(createReplyOf(reply, origin, path, caller.root) as Reply, origin));
  return caller.write(put, path, put.data?.byteLength ?? 0, toResult, options, steps);
}

class TtlPut implements WriteSteps {
  command: ClientCommand;
  readonly #access: ClusterAccess;
  readonly #known: Map<string, Kind>;
  readonly #put: PutCommand;
  readonly #path: string;
  readonly #ttlMs: number;
  #described: Kind | undefined;

  constructor(access: ClusterAccess, put: PutCommand, path: string, ttlMs: number) {
    this.#access = access;
    this.#known = knownByClient.get(access) ?? new Map<string, Kind>();
    knownByClient.set(access, this.#known);
    this.#put = put;
    this.#path = path;
    this.#ttlMs = ttlMs;
    this.command = this.#commandFor(this.#known.get(this.#key));
  }

  after(reply: Reply, options: () => CallOptions | undefined): Promise<void> | undefined {
    if (reply.kind === 'created' && !reply.created) return this.#onExisting(toStat(reply.stat), options);
    if (reply.kind === 'transaction' && reply.branch === 'else') this.command = this.#create('create');
    // `createWithParents` needs a feature level, so only a missing parent uses it.
    else if (reply.kind === 'error' && reply.code === 'NO_NODE' && this.command.kind === 'create')
      this.command = this.#create('createWithParents');
    else return undefined;
    return Promise.resolve();
  }

  /** Remembers the znode for the next put. */
  finish(result: PutResult): PutResult {
    const key = this.#key;
    this.#known.delete(key);
    if (this.#known.size >= KNOWN_MAX) this.#known.delete(this.#known.keys().next().value!);
    this.#known.set(key, { czxid: result.stat.czxid, ttlMs: this.#ttlMs });
    return result;
  }

  /** A cluster that was set up again reuses zxids. */
  get #key(): string {
    return `${this.#access.clusterUuids.id.join()}${this.#put.path}`;
  }

  async #onExisting({ czxid, ephemeralOwner }: Stat, options: () => CallOptions | undefined): Promise<void> {
    if (ephemeralOwner !== 0n) throw this.#refusal('is ephemeral');
    const kind = [this.#described, this.#known.get(this.#key)].find((each) => each?.czxid === czxid);
    if (kind !== undefined && kind.ttlMs !== this.#ttlMs) throw this.#refusal(describeKind(kind));
    // The answer may be about a later znode, or none. Only a step that finds this czxid proves it.
    this.#described = kind ?? (await this.#describe(czxid, options));
    this.command = this.#commandFor(this.#described);
  }

  /** The server answers from its own state, which must be no older than the znode. */
  async #describe(czxid: bigint, options: () => CallOptions | undefined): Promise<Kind | undefined> {
    let { route } = this.#access;
    for (let call = options(); call !== undefined; call = options()) {
      const request = () => ({ path: this.#put.path });
      const { zxid, ttlMs, container } = await this.#access.read(
        {
          ...{ method: describeZnodeMethod, isNew: true, route, path: this.#path, request },
          result: (reply) => ({ ...reply, zxid: requireHeader(reply.header).zxid }),
        },
        call,
      );
      if (zxid >= czxid) return { czxid, ttlMs: Number(ttlMs), container };
      await new Promise<void>((resolve) => backgroundTimeout(resolve, CATCH_UP_MS));
      route = { kind: 'leader' };
    }
    return undefined;
  }

  #commandFor(kind: Kind | undefined): ClientCommand {
    if (kind?.ttlMs !== this.#ttlMs) return this.#create('create');
    const { path, data } = this.#put;
    return {
      kind: 'transaction',
      compares: [{ path, operator: '=', target: 'czxid', operand: toZxid(kind.czxid) }],
      then: [{ kind: 'set', path, data, expectedVersion: -1 }],
      else: [],
    };
  }

  #create(kind: 'create' | 'createWithParents'): ClientCommand {
    return { ...this.#put, kind, mode: 'ttl', ttlMs: this.#ttlMs, ifAbsent: true };
  }

  #refusal(what: string): ZklError {
    return makeError({
      code: 'NODE_EXISTS',
      message: `The znode ${this.#path} ${what}, so it cannot be put with a TTL of ${this.#ttlMs} ms`,
      hint: "A znode's kind and TTL are fixed. Delete it first, or choose another path",
      variant: 'ttl',
      outcome: 'rejected',
      path: this.#path,
    });
  }
}

function describeKind({ ttlMs, container }: Kind): string {
  if (ttlMs > 0) return `has a TTL of ${ttlMs} ms`;
  return container === true ? 'is a container' : 'is persistent';
}
