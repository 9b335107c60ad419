import { isSequential, type PathQuery, type Reply } from '@zkl/wire';
import type { CallOptions } from '../../base/api/call-options.ts';
import type { Transaction } from '../../base/api/transaction.ts';
import { SEND_CREATE, type Send, type SendsCreate } from '../../base/call-markers/send-create.ts';
import { withContainers } from '../../base/call-markers/with-containers.ts';
import { createReplyOf } from './create-reply.ts';
import { TransactionBuilder } from './transaction-builder.ts';
import { toCodec, type Codec, type StandardSchema } from '../typed-znode/codec.ts';
import { TypedNode } from '../typed-znode/typed-node.ts';
import { requirePath } from '../../base/options/path.ts';
import { openMirror } from '../watch/mirror.ts';
import type { Mirror, MirrorNode, MirrorOptions } from '../../base/api/mirror.ts';
import type { Watch, WatchOptions } from '../../base/api/watch.ts';
import { ZklWatch } from '../watch/zkl-watch.ts';
import { promiseTry } from '../../base/promises/promise-try.ts';
import type { Caller } from '../../engine/caller.ts';
import type { GetOptions, HistoryOptions, ZnodeHistory } from '../../base/api/znode-history.ts';
import { getZnodeAt, readHistory } from './history.ts';
import type { Calls } from '../api/calls.ts';
import type {
  ChildrenOptions,
  ConditionalWriteOptions,
  CreateOptions,
  DataInput,
  PutOptions,
  ReadCallOptions,
} from '../../base/api/call-options.ts';
import { writeIfUnchanged } from './write-if-unchanged.ts';
import { multiRead } from './multi-read.ts';
import type { MultiReadItem, MultiReadResult } from '../../base/api/multi-read.ts';
import type {
  Child,
  ChildrenPage,
  CountResult,
  CreateResult,
  DeleteRecursiveResult,
  GetResult,
  PutResult,
  Quota,
  QuotaResult,
  SetResult,
  Stat,
  WriteResult,
} from '../../base/api/results.ts';
import { READ_OPTION_NAMES } from '../../base/options/read-options.ts';
import { checkArguments, refuseArguments, checkCallOptions, copyOptions } from '../../base/options/call-arguments.ts';
import {
  childrenQuery,
  requireIfAbsent,
  requireSessionFor,
  requireVersion,
  resolveCreateMode,
} from './znode-arguments.ts';
import { encodeData } from '../../engine/codec/znode-data.ts';
import {
  toChildrenPage,
  toCountResult,
  toCreateResult,
  toDeleteRecursiveResult,
  toDeleteResult,
  toExistsResult,
  toGetResult,
  toPutResult,
  toQuotaResult,
  toQuotaSetResult,
  toSetResult,
} from '../../engine/codec/results.ts';
import { badArguments, flag, onlyKnown, describeValue, integerOption, zxid } from '../../base/options/validate.ts';
import type { Origin } from '../../engine/shared/pipeline-operation.ts';
import { INTERNALS, ON_INTERNALS, type Internals, type OnInternalsOption } from '../internals.ts';

const CHILDREN_OPTION_NAMES = [...READ_OPTION_NAMES, 'withStat', 'withData', 'pageSize', 'startAfter'];

/**
 * The calls that clients and sessions have in common; both extend this class, so code that accepts
 * one accepts the other. Each method validates its arguments, applies the chroot, and passes a
 * command or query to the `Caller`.
 */
export abstract class ZklCalls implements Calls {
  /** Sends the calls. */
  protected abstract readonly caller: Caller;

  abstract readonly [INTERNALS]: Internals;

  create(path: string, data?: DataInput, options: CreateOptions = {}, extra?: unknown): Promise<CreateResult> {
    return promiseTry(() => {
      checkArguments('create(path, data, options)', options, extra);
      checkCallOptions('create', options, ['sequential', 'mode', 'ttlMs', 'ifAbsent', 'parents']);
      (options as OnInternalsOption)[ON_INTERNALS]?.(this[INTERNALS]);
      const { mode, ttlMs } = resolveCreateMode(options);
      requireSessionFor(this.caller, mode, path);
      requirePath(path, isSequential(mode));
      const ifAbsent = requireIfAbsent(options.ifAbsent, mode);
      const bytes = encodeData(data ?? null, this.caller.clusterAccess.options.messageBytesMax, path);
      const rooted = this.caller.rooted(path);
      const kind = flag('parents', options.parents, false) ? 'createWithParents' : 'create';
      const create = { kind, path: rooted, data: bytes ?? null, mode, ttlMs, ifAbsent } as const;
      const { root } = this.caller;
      const send: Send = (command) =>
        this.caller.write(
          command,
          path,
          bytes?.byteLength ?? 0,
          (reply, origin) => toCreateResult(createReplyOf(reply, origin, path, root), origin, rooted, root),
          options,
        );
      return (options as SendsCreate)[SEND_CREATE]?.(create, send) ?? send(withContainers(create, options, root));
    });
  }

  get(path: string, options: GetOptions = {}, extra?: unknown): Promise<GetResult> {
    const refused = refuseArguments('get(path, options)', options, extra);
    if (refused !== undefined) return refused;
    if (options?.at !== undefined) return getZnodeAt(this.caller, path, options);
    return this.#readPath('get', path, toGetResult, options);
  }

  history(path: string, options: HistoryOptions = {}, extra?: unknown): Promise<ZnodeHistory> {
    return (
      refuseArguments('history(path, options)', options, extra) ??
      promiseTry(() => readHistory(this.caller, path, options))
    );
  }

  set(path: string, data: DataInput, options: ConditionalWriteOptions = {}, extra?: unknown): Promise<SetResult> {
    return promiseTry(() => {
      checkArguments('set(path, data, options)', options, extra);
      checkCallOptions('set', options, ['version', 'mzxid']);
      requirePath(path);
      const expectedVersion = requireVersion(options.version);
      const bytes = encodeData(data, this.caller.clusterAccess.options.messageBytesMax, path);
      const command = { kind: 'set', path: this.caller.rooted(path), data: bytes ?? null, expectedVersion } as const;
      return writeIfUnchanged(this.caller, command, path, toSetResult, options);
    });
  }

  put(path: string, data: DataInput, options: PutOptions = {}, extra?: unknown): Promise<PutResult> {
    return promiseTry(() => {
      checkArguments('put(path, data, options)', options, extra);
      checkCallOptions('put', options, ['ttlMs']);
      const { ttlMs } = resolveCreateMode({ ttlMs: options.ttlMs });
      requirePath(path);
      const bytes = encodeData(data, this.caller.clusterAccess.options.messageBytesMax, path);
      const command = { kind: 'put', path: this.caller.rooted(path), data: bytes ?? null, ttlMs } as const;
      return this.caller.write(command, path, bytes?.byteLength ?? 0, toPutResult, options);
    });
  }

  delete(path: string, options: ConditionalWriteOptions = {}, extra?: unknown): Promise<WriteResult> {
    return promiseTry(() => {
      checkArguments('delete(path, options)', options, extra);
      checkCallOptions('delete', options, ['version', 'mzxid']);
      requirePath(path);
      const expectedVersion = requireVersion(options.version);
      const command = { kind: 'delete', path: this.caller.rooted(path), expectedVersion } as const;
      return writeIfUnchanged(this.caller, command, path, toDeleteResult, options);
    });
  }

  deleteRecursive(
    path: string,
    options: ConditionalWriteOptions = {},
    extra?: unknown,
  ): Promise<DeleteRecursiveResult> {
    return promiseTry(() => {
      checkArguments('deleteRecursive(path, options)', options, extra);
      checkCallOptions('deleteRecursive', options, ['version', 'mzxid']);
      requirePath(path);
      const expectedVersion = requireVersion(options.version);
      const command = { kind: 'deleteRecursive', path: this.caller.rooted(path), expectedVersion } as const;
      return writeIfUnchanged(this.caller, command, path, toDeleteRecursiveResult, options);
    });
  }

  exists(path: string, options: ReadCallOptions = {}, extra?: unknown): Promise<Stat | undefined> {
    return (
      refuseArguments('exists(path, options)', options, extra) ??
      this.#readPath('exists', path, toExistsResult, options)
    );
  }

  children(path: string, options: ChildrenOptions = {}, extra?: unknown): AsyncIterable<Child> {
    checkArguments('children(path, options)', options, extra);
    return iterateChildren(this, path, options);
  }

  listChildren(path: string, options: ChildrenOptions = {}, extra?: unknown): Promise<ChildrenPage> {
    return promiseTry(() => {
      checkArguments('listChildren(path, options)', options, extra);
      checkCallOptions('listChildren', options, CHILDREN_OPTION_NAMES);
      const query = childrenQuery(path, options);
      return this.caller.read(
        { ...query, path: this.caller.rooted(path) },
        path,
        (reply, origin) => toChildrenPage(reply, origin, query),
        options,
      );
    });
  }

  count(path: string, options: ReadCallOptions = {}, extra?: unknown): Promise<CountResult> {
    return (
      refuseArguments('count(path, options)', options, extra) ?? this.#readPath('count', path, toCountResult, options)
    );
  }

  quota(path: string, options: ReadCallOptions = {}, extra?: unknown): Promise<QuotaResult> {
    return (
      refuseArguments('quota(path, options)', options, extra) ?? this.#readPath('quota', path, toQuotaResult, options)
    );
  }

  setQuota(path: string, quota: Quota | null, options: CallOptions = {}, extra?: unknown): Promise<WriteResult> {
    return promiseTry(() => {
      checkArguments('setQuota(path, quota, options)', options, extra);
      checkCallOptions('setQuota', options, []);
      requirePath(path);
      if (quota !== null) {
        if (typeof quota !== 'object')
          throw badArguments(`Invalid quota: ${describeValue(quota)}`, 'Pass an object of limits, or null');
        onlyKnown('the quota', quota, ['countSoft', 'countHard', 'bytesSoft', 'bytesHard']);
        for (const [name, bound] of Object.entries(quota)) integerOption(name, bound, 0, Number.MAX_SAFE_INTEGER, 0);
      }
      return this.caller.write(
        { kind: 'setQuota', path: this.caller.rooted(path), quota },
        path,
        0,
        toQuotaSetResult,
        options,
      );
    });
  }

  transaction(): Transaction {
    return new TransactionBuilder(this.caller, this[INTERNALS]);
  }

  multiRead<const R extends readonly MultiReadItem[]>(
    reads: R,
    options: ReadCallOptions = {},
    extra?: unknown,
  ): Promise<MultiReadResult<R>> {
    return (
      refuseArguments('multiRead(reads, options)', options, extra) ??
      promiseTry(() => multiRead(this.caller, reads, options))
    );
  }

  watch(path: string, options: WatchOptions = {}, extra?: unknown): Watch {
    checkArguments('watch(path, options).forEach(listener)', typeof extra === 'function' ? extra : options, extra);
    return new ZklWatch(this.caller, path, options);
  }

  mirror<Node extends MirrorNode>(path: string, options: MirrorOptions = {}, extra?: unknown): Promise<Mirror<Node>> {
    return (
      refuseArguments('mirror(path, options)', options, extra) ??
      promiseTry(() => openMirror(this.caller, path, options) as Promise<Mirror<Node>>)
    );
  }

  node<T>(path: string, codec: Codec<T> | StandardSchema<T>): TypedNode<T> {
    return new TypedNode(this, requirePath(path), toCodec(codec));
  }

  #readPath<T>(
    kind: PathQuery['kind'],
    path: string,
    toResult: (reply: Reply, origin: Origin) => T,
    options: ReadCallOptions,
  ): Promise<T> {
    return promiseTry(() => {
      checkCallOptions(kind, options, kind === 'get' ? [...READ_OPTION_NAMES, 'at'] : READ_OPTION_NAMES);
      requirePath(path);
      return this.caller.read<T>({ kind, path: this.caller.rooted(path) }, path, toResult, options);
    });
  }
}

/**
 * Implements {@link Client.children}. Each page starts after the last name of the previous one, and
 * is at least as recent, whichever server responds. Nothing is sent until iteration starts.
 */
async function* iterateChildren(
  calls: Pick<Calls, 'listChildren'>,
  path: string,
  options: ChildrenOptions,
): AsyncGenerator<Child, void, undefined> {
  if (typeof options !== 'object' || options === null) throw badArguments('The options of children must be an object');
  let atLeast = zxid('atLeast', options.atLeast);
  let startAfter = options.startAfter;
  for (;;) {
    const page = await calls.listChildren(path, { ...copyOptions(options), atLeast, startAfter });
    yield* page.children;
    if (!page.more) return;
    startAfter = page.children.at(-1)?.name;
    if (page.zxid > atLeast) atLeast = page.zxid;
  }
}
