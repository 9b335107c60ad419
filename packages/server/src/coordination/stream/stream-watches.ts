import { CLASS_PROGRESS, CLASS_WATCH, type OperationReader, type Reply, type Result } from '@zkl/wire';
import { rejected } from '../../base/errors/request-failure.ts';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import { refusedReply } from '../request/answer-query.ts';
import { openWatch } from '../watch/open-watch.ts';
import type { Watcher } from '../watch/watcher.ts';
import type { OperationQueue } from './operation-queue.ts';
import type { SessionStreamDependencies } from './stream-dependencies.ts';
import type { StreamOperation } from './stream-operation.ts';
import type { StreamOutput } from './stream-output.ts';
import { StreamLockWaiters } from './stream-lock-waiters.ts';
import { watchStartOf } from './watch-operation.ts';

type Dependencies = Pick<SessionStreamDependencies, 'hub' | 'queues' | 'state' | 'slices' | 'view' | 'limits'>;

/**
 * The watches of one stream, and its lock waiters, which count as watches against the limits. A
 * watch that lags holds back the stream's replies.
 */
export class StreamWatches {
  /** Created for the first lock waiter, because most streams never have one. */
  turns: StreamLockWaiters | undefined;
  /** True once a watch was requested while this server had no leader. The stream must close. */
  hasUnconfirmed = false;
  readonly #dependencies: Dependencies;
  readonly #output: StreamOutput;
  readonly #client: Client;
  readonly #onTurnDue: () => void;
  readonly #watchers = new Map<number, Watcher>();
  /** Watches that lag behind the applied state, or have a progress notification pending. */
  readonly #behind = new Set<Watcher>();
  /** Caches, until the next `pump` or `open`, that no lagging watch holds back the replies. */
  #watchesCaughtUp = false;

  constructor(dependencies: Dependencies, output: StreamOutput, client: Client, onTurnDue: () => void) {
    this.#dependencies = dependencies;
    this.#output = output;
    this.#client = client;
    this.#onTurnDue = onTurnDue;
  }

  /** Whether every watch has queued the events of all changes that `pump` has seen. */
  get areCaughtUp(): boolean {
    if (this.#watchesCaughtUp) return true;
    for (const watcher of this.#behind) if (!watcher.upToDate) return false;
    this.#watchesCaughtUp = true;
    return true;
  }

  /** Delivers the events of all applied changes, so that no reply overtakes its event. */
  pump(): void {
    this.#dependencies.hub.pump();
    this.#watchesCaughtUp = false;
  }

  onAdvanced(watcher: Watcher): void {
    if (watcher.state === 'synced' || watcher.state === 'ended') this.#behind.delete(watcher);
  }

  onFellBehind(watcher: Watcher): void {
    this.#behind.add(watcher);
  }

  /** Resumes lagging watches after backpressure. */
  onWritable(): void {
    const behind = [...this.#behind];
    for (const watcher of behind) {
      if (watcher.state === 'synced') this.#behind.delete(watcher);
      this.#dependencies.hub.onWritable(watcher);
    }
  }

  /**
   * Runs a watch operation. Without a leader the reply is `done` instead of `watching`, and only a
   * watch that resumes is opened, so that the local reads behind it do not overtake its events.
   */
  open(reader: OperationReader): Reply {
    const { hub, state, view } = this.#dependencies;
    const start = watchStartOf(reader);
    this.hasUnconfirmed ||= !view.isCurrent;
    const reply = { kind: this.hasUnconfirmed ? 'done' : 'watching', zxid: state.appliedZxid } as const;
    if (this.hasUnconfirmed && (start?.from === undefined || start.withSnapshot)) return reply;
    const known = this.#watchers.get(reader.watchId);
    if (known?.state === 'ended') this.#watchers.delete(reader.watchId);
    const watcher =
      start === undefined || this.#watchers.has(reader.watchId)
        ? rejected('BAD_ARGUMENTS')
        : openWatch(hub, { ...start, sink: this.#output }, this.#client, this.#onWatchRevoked, this.#isAtLimit);
    if ('code' in watcher) {
      this.#output.explain(watcher);
      return refusedReply(watcher.code, state.appliedZxid, view.leaderId, watcher.path);
    }
    this.#watchers.set(watcher.id, watcher);
    if (watcher.state !== 'synced') this.#behind.add(watcher);
    // The client regards a resumed watch as current only once it has caught up.
    if (start?.from !== undefined && !this.hasUnconfirmed) hub.requestProgress(watcher);
    this.#watchesCaughtUp = false;
    return reply;
  }

  /**
   * A server without a leader closes the stream instead of starting a watch. But a client registers
   * its watches first on each stream, so local reads that wait behind them are answered before.
   */
  refuses(operation: StreamOperation, queue: OperationQueue): boolean {
    if (operation.kind !== 'other' || operation.operationClass !== CLASS_WATCH) return false;
    const { isCurrent, hasData } = this.#dependencies.view;
    return !isCurrent && !this.hasUnconfirmed && !(hasData && queue.isLocalReadNext);
  }

  /** Runs a cancel or progress operation. */
  control({ operationClass, watchId }: OperationReader): Reply {
    const { hub, state, view } = this.#dependencies;
    const watcher = this.#watchers.get(watchId);
    if (watcher === undefined) return refusedReply('NO_WATCHER', state.appliedZxid, view.leaderId);
    if (operationClass === CLASS_PROGRESS) hub.requestProgress(watcher);
    else this.#cancel(watcher);
    return { kind: 'done', zxid: state.appliedZxid };
  }

  /** Runs an `awaitTurn` operation. `join` is the result of the write just before it, if any. */
  awaitTurn(id: number, join: Result | Uint8Array | undefined): Reply {
    const { state, slices } = this.#dependencies;
    this.turns ??= new StreamLockWaiters(this.#dependencies, this.#client, this.#onTurnDue);
    const isWaiting = join !== undefined && !this.#isAtLimit && !slices.isLoading() && this.turns.add(id, join);
    return { kind: isWaiting ? 'watching' : 'done', zxid: state.appliedZxid };
  }

  get #isAtLimit(): boolean {
    return this.#watchers.size + (this.turns?.size ?? 0) >= this.#dependencies.limits.watchesPerStreamMax;
  }

  end(): void {
    this.turns?.end();
    for (const watcher of this.#watchers.values()) this.#dependencies.hub.remove(watcher);
  }

  readonly #onWatchRevoked = (watcher: Watcher): void => {
    this.#cancel(watcher);
    this.#output.fail(watcher, 'NO_AUTH');
  };

  #cancel(watcher: Watcher): void {
    this.#dependencies.hub.remove(watcher);
    this.#watchers.delete(watcher.id);
    this.#behind.delete(watcher);
  }
}
