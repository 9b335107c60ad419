import type { ClientCommand, Query, Reply } from '@zkl/wire';
import { toZxid } from '../base/zxid.ts';
import { isZklError, type ZklError } from '../base/api/zkl-error.ts';
import type { CallOptions } from '../base/api/call-options.ts';
import { zxid } from '../base/options/validate.ts';
import type { HistoryChange } from './cluster/cluster-uuids.ts';
import type { Traffic } from './cluster/connection-pair.ts';
import { OperationPipeline } from './stream/operation-pipeline.ts';
import { endedError } from './stream/operation-errors.ts';
import type { PipelineSession } from './stream/pipeline-session.ts';
import type { Origin } from './shared/pipeline-operation.ts';
import type { ReadCallOptions } from '../base/api/call-options.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { checkConsistency } from '../base/options/read-options.ts';
import { problemError } from './shared/background-diagnostics.ts';
import { TIMEOUT_MS_MAX } from './shared/resolve-options.ts';
import { backgroundTimeout } from '../base/runtime/keep-process-alive.ts';
import type { Problem } from '../transport/errors/call-failure.ts';
import { Handover } from './handover.ts';

/** The stream of each client's `excludeAbandonedWrites`, shared because thousands may wait. */
const asides = new WeakMap<
  ClusterAccess,
  { readonly caller: Caller; readonly users: Set<{ onUnconfirmed(): void }> }
>();

/** Sends the writes and reads of a client, or of one of its sessions, through one pipeline. */
export class Caller {
  readonly clusterAccess: ClusterAccess;
  readonly handover: Handover;
  readonly pipeline: OperationPipeline;
  readonly #session: PipelineSession | undefined;
  readonly #traffic: Traffic;
  readonly #isBackground: boolean;
  #watchPipeline: OperationPipeline | undefined;
  #isClosed = false;

  /** @param isBackground - The owner decides whether the process stays alive, not the calls. */
  constructor(
    clusterAccess: ClusterAccess,
    traffic: Traffic,
    session?: PipelineSession,
    isBackground = session !== undefined,
  ) {
    this.#isBackground = isBackground;
    this.clusterAccess = clusterAccess;
    this.#traffic = traffic;
    this.#session = session;
    this.handover = new Handover(this, session?.timeoutMs ?? clusterAccess.options.sessionTimeoutMs);
    this.pipeline = this.#openPipeline();
  }

  /**
   * The pipeline for watches. It is the pipeline of the calls if that has a bidirectional stream,
   * and a separate one if calls are sent as individual requests. After the end, the pipeline of the
   * calls refuses the watch.
   */
  get watchPipeline(): OperationPipeline {
    if (!this.clusterAccess.byRequests || this.pipeline.hasEnded) return this.pipeline;
    return (this.#watchPipeline ??= this.#openPipeline(true));
  }

  /** The chroot: the prefix of every path on the server. */
  get root(): string {
    return this.clusterAccess.options.chroot;
  }

  /** Whether the application closed the client or session, as opposed to an expiry or a failure. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether a call, a watch or a session needs a stream. */
  get isInUse(): boolean {
    return this.pipeline.isWanted() || this.#watchPipeline?.isWanted() === true;
  }

  get hasSession(): boolean {
    return this.#session !== undefined;
  }

  /** The last failure of the stream of `excludeAbandonedWrites`. */
  get exclusionProblem(): Problem | undefined {
    return asides.get(this.clusterAccess)?.caller.pipeline.problem;
  }

  /** See {@link OperationPipeline.stalledBy}. */
  stalledBy(lateMs: number): ZklError | undefined {
    const problem = this.pipeline.stalledBy(lateMs) ?? this.#watchPipeline?.stalledBy(lateMs);
    return problem && problemError(problem);
  }

  /** Converts an application's path to the path on the server. */
  rooted(path: string): string {
    const { root } = this;
    if (root === '') return path;
    return path === '/' ? root : root + path;
  }

  /** Converts a path on the server to the application's path. */
  unrooted(path: string): string {
    return path.slice(this.root.length) || '/';
  }

  /**
   * Rejects all pending and later calls with `error`, or with `CLIENT_CLOSED` if it is undefined.
   *
   * @param isClosed - The application closed the client or session, so loops over its watches
   *   finish without an error.
   */
  end(error: ZklError | undefined, isClosed: boolean): void {
    this.#isClosed = isClosed;
    this.handover.end();
    for (const pipeline of [this.pipeline, this.#watchPipeline])
      pipeline?.end(error && ((operation) => endedError(operation, error)));
  }

  /** Finishes the loops over the watches, as closing does. Calls continue. */
  endWatches(): void {
    this.#isClosed = true;
    this.pipeline.endWatches();
    this.#watchPipeline?.endWatches();
  }

  /** See {@link OperationPipeline.onUuidChange}. */
  onUuidChange(kind: HistoryChange['kind']): void {
    this.pipeline.onUuidChange(kind);
    this.#watchPipeline?.onUuidChange(kind);
  }

  /**
   * @param path - The path to report in errors.
   * @param bytes - The size of the write's data.
   */
  write<T>(
    command: ClientCommand,
    path: string | undefined,
    bytes: number,
    toResult: (result: Reply, origin: Origin) => T,
    options: CallOptions,
  ): Promise<T> {
    return this.pipeline.call<T>({ kind: 'write', command }, path, bytes, toResult, options);
  }

  read<T>(
    query: Query,
    path: string | undefined,
    toResult: (reply: Reply, origin: Origin) => T,
    options: ReadCallOptions,
  ): Promise<T> {
    const atLeast = options.atLeast === undefined ? undefined : toZxid(zxid('atLeast', options.atLeast));
    checkConsistency(options);
    const linearizable = options.consistency !== 'local';
    return this.pipeline.call<T>({ kind: 'read', query, linearizable, atLeast }, path, 0, toResult, options);
  }

  /**
   * Resolves when the cluster refuses all writes that the client has given up, or when the wait has
   * ended. It has a stream of its own, so that no local read waits behind it in an outage.
   */
  async excludeAbandonedWrites(signal: AbortSignal, limitMs: number, onUnconfirmed: () => void): Promise<void> {
    if (!this.clusterAccess.activity.abandonedWrites.delayHandovers() || signal.aborted) return;
    const { clusterAccess } = this;
    const aside = asides.get(clusterAccess) ?? {
      caller: new Caller(clusterAccess, 'sessions', undefined, true),
      users: new Set(),
    };
    asides.set(clusterAccess, aside);
    const user = { onUnconfirmed };
    aside.users.add(user);
    // Waits for the same exclusion are merged, and only one of their callbacks is kept.
    const reportToAll = (): void => {
      for (const each of aside.users) each.onUnconfirmed();
    };
    const { exclusions, progress } = aside.caller.pipeline;
    exclusions.require({
      position: progress.admitted,
      includesReads: true,
      onUnconfirmed: reportToAll,
    });
    const ended = Promise.withResolvers<void>();
    const timer = backgroundTimeout(ended.resolve, limitMs);
    const options = { consistency: 'local', signal, timeoutMs: TIMEOUT_MS_MAX } as const;
    const read = aside.caller.read({ kind: 'exists', path: '/' }, undefined, () => undefined, options);
    read.then(ended.resolve, (error: unknown) => {
      if (isZklError(error, 'CLIENT_OVERLOADED')) onUnconfirmed();
      ended.resolve();
    });
    await ended.promise;
    clearTimeout(timer);
    aside.users.delete(user);
    if (aside.users.size > 0) return;
    asides.delete(clusterAccess);
    aside.caller.end(undefined, true);
  }

  #openPipeline(isForWatches = false): OperationPipeline {
    const dependencies = this.clusterAccess.pipelineDependencies(
      isForWatches ? undefined : this.#session,
      isForWatches,
      this.#traffic,
    );
    return new OperationPipeline({ ...dependencies, isBackground: this.#isBackground });
  }
}
