import type { NodeStatus, ServerId, Status } from '@zkl/consensus';
import { rejected, type Failure } from '../base/failure.js';
import { uuidMismatchFailure, NO_CLUSTER_UUID, type ClusterUuids } from './cluster-uuid.js';

/** What the view is told of. */
type ViewStatus = Status & Partial<Pick<NodeStatus, 'caughtUp'>>;

/** Facts that the view reads on demand. */
export interface ClusterViewSources {
  /** The cluster UUID in the applied state. Default: none is known. */
  readonly clusterUuids?: () => ClusterUuids;
  /** Why this server has not served yet, if the reason is known. */
  readonly obstacle?: () => string | undefined;
}

const STARTING = 'This server is starting, and still reads its data: try again in a moment, or try another one.';
const STOPPING = rejected('SHUTTING_DOWN');

/**
 * Who leads, as this server sees it at this moment: read on every request, so it is kept flat here and not asked of the node. Requests that
 * find no leader wait here until something changes.
 */
export class ClusterView {
  #status: ViewStatus = { role: 'looking', serving: false, caughtUp: false, epoch: 0, leader: undefined };
  #recovering = true;
  #stopping = false;
  #divergedIn: number | undefined;
  #withheld: Failure | undefined;
  /** Since when this server takes part in no quorum; undefined while it does. */
  #apartSinceMs: number | undefined = performance.now();
  readonly #waiters = new Set<() => void>();
  readonly #sources: ClusterViewSources;
  #hasServed = false;

  constructor(sources: ClusterViewSources = {}) {
    this.#sources = sources;
  }

  get role(): Status['role'] {
    return this.#status.role;
  }

  get serving(): boolean {
    return this.#status.serving && !this.stopping;
  }

  /** True when a request is answered now: this server takes part in a quorum, and has applied what it found committed when that began. */
  get ready(): boolean {
    return this.serving && this.#status.caughtUp === true;
  }

  /** Why there is no data to answer from yet; undefined when there is. */
  get empty(): Failure | undefined {
    if (!this.#recovering) return this.#stopping ? undefined : this.#withheld;
    return this.#stopping ? STOPPING : rejected('NOT_SYNCED', { message: this.obstacle ?? STARTING });
  }

  /**
   * Why this server serves nobody, in a sentence; undefined when it does, when it did before (then
   * it looks for a leader as any server does), or when it does not know.
   */
  get obstacle(): string | undefined {
    if (this.ready || (this.#hasServed && this.#withheld === undefined)) return undefined;
    const reason = this.#sources.obstacle?.();
    return reason === undefined ? undefined : `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.`;
  }

  /** Why nobody new is served; undefined when they are. */
  get closed(): Failure | undefined {
    return this.#stopping || this.#isDiverged ? STOPPING : this.empty;
  }

  get epoch(): number {
    return this.#status.epoch;
  }

  /** 0 when none is known. */
  get leaderId(): ServerId {
    return this.#status.leader ?? 0;
  }

  /** Nobody is served here any more, or not for now: clients are to go elsewhere. */
  get stopping(): boolean {
    return this.#stopping || this.#isDiverged || this.#withheld !== undefined;
  }

  /** The server itself stops. */
  get ending(): boolean {
    return this.#stopping;
  }

  /** The history that the data here are of, as far as that is committed. */
  history(): ClusterUuids {
    return this.#sources.clusterUuids?.() ?? NO_CLUSTER_UUID;
  }

  /** Why a client that knows this history (none, or an empty one: any) is not served here; undefined when it is. */
  otherThan(named: Uint8Array | undefined): Failure | undefined {
    return uuidMismatchFailure(named, this.history());
  }

  /**
   * How much longer a request may wait for a leader, in milliseconds, when it may wait for `graceMs` in all: counted from when this server lost its
   * quorum, so that while there is none for long, nobody waits to hear it.
   */
  graceLeftMs(graceMs: number): number {
    const apartSinceMs = this.#apartSinceMs;
    return apartSinceMs === undefined ? graceMs : Math.max(0, apartSinceMs + graceMs - performance.now());
  }

  /** Takes a newer status; wakes who waits when anything changed that matters to them. */
  update(status: ViewStatus): void {
    const before = this.#status;
    this.#status = status;
    this.#hasServed ||= status.caughtUp === true;
    if (status.serving) this.#apartSinceMs = undefined;
    else this.#apartSinceMs ??= performance.now();
    const same =
      before.role === status.role &&
      before.serving === status.serving &&
      before.caughtUp === status.caughtUp &&
      before.leader === status.leader &&
      before.epoch === status.epoch;
    if (!same) this.#wake();
  }

  /** The data was read: requests may be served from it. */
  open(): void {
    this.#recovering = false;
    // Only now does it look for a leader.
    if (this.#apartSinceMs !== undefined) this.#apartSinceMs = performance.now();
    this.#wake();
  }

  /**
   * The leader of this epoch has found that the data here are not those of most servers; or, with
   * undefined, that they are. It counts while that one is followed: the next one finds out anew.
   */
  diverge(epoch: number | undefined): void {
    const before = this.#isDiverged;
    this.#divergedIn = epoch;
    if (this.#isDiverged !== before) this.#wake();
  }

  /** For this reason no client is to be served here; undefined: they are. */
  withhold(reason: string | undefined): void {
    this.#withheld = reason === undefined ? undefined : rejected('NOT_SYNCED', { message: `${reason}.` });
    this.#wake();
  }

  get #isDiverged(): boolean {
    const { role, epoch } = this.#status;
    return this.#divergedIn !== undefined && this.#divergedIn === epoch && role === 'following';
  }

  /** The server stops: whoever waits for a leader is told so. */
  stop(): void {
    this.#stopping = true;
    this.#wake();
  }

  /** Calls back once, at the next change. The returned function takes it back. */
  onChange(callback: () => void): () => void {
    this.#waiters.add(callback);
    return () => this.#waiters.delete(callback);
  }

  #wake(): void {
    const woken = [...this.#waiters];
    this.#waiters.clear();
    for (const callback of woken) callback();
  }
}
