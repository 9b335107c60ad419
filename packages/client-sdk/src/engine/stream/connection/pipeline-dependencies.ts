import type { Streaming } from './node-streaming-parts.ts';
import type { AttachWelcome, ErrorDetail, WatchBatch } from '@zkl/protocol/lean';
import type { Reply } from '@zkl/wire';
import type { Failure } from '../../../transport/errors/call-failure.ts';
import type { ResolvedOptions } from '../../shared/resolve-options.ts';
import type { Endpoint } from '../../cluster/endpoint.ts';
import type { ClusterUuids } from '../../cluster/cluster-uuids.ts';
import type { ClusterView, Route, Router } from '../../cluster/router.ts';
import type { Traffic } from '../../cluster/connection-pair.ts';
import type { ExchangeDependencies } from './exchange-stream.ts';
import type { PipelineSession } from '../pipeline-session.ts';
import type { SeenZxid } from '../seen-zxid.ts';
import type { SharedWindow } from '../shared-send-window.ts';
import type { RetryRounds } from '../../cluster/retry-rounds.ts';
import type { ClientActivity } from '../pipeline-progress.ts';

/** The client state that a stream connection needs. */
export interface StreamConnectionDependencies {
  readonly options: ResolvedOptions;
  readonly router: Router;
  readonly clusterUuids: ClusterUuids;
  /** Whether to begin with individual requests, because streams are disabled or unsupported. */
  readonly beginsWithRequests: boolean;
  readonly traffic: Traffic;
  readonly streaming: Streaming | undefined;
  /** The destination: the pinned server, or else the leader or any server. */
  readonly route: () => Route;
  /** Records what a server reported about the cluster. */
  readonly onView: (endpoint: Endpoint, view: ClusterView) => void;
  /** Fetches the members' addresses. Rejects if no server responds. */
  readonly learnMembers: () => Promise<void>;
  /**
   * Asks another server who the leader is. `onTold` is called once the router has the response, and
   * not at all if the request fails.
   */
  readonly askAnother: (silent: Endpoint, onTold: () => void) => void;
}

/** The client state that a pipeline needs in addition. */
export interface PipelineDependencies extends StreamConnectionDependencies {
  readonly seen: SeenZxid;
  readonly activity: ClientActivity;
  readonly window: SharedWindow | undefined;
  readonly session: PipelineSession | undefined;
  /** With individual requests: whether this is the separate pipeline that carries only watches. */
  readonly isForWatches: boolean;
  /** The pipeline's calls and watches do not keep the process alive. */
  readonly isBackground?: boolean;
  /** Streams do not reach the servers, so the client's new pipelines and watches use requests. */
  readonly onFallback: () => void;
}

/** The events that a stream connection reports to its pipeline, and the state that it queries. */
export interface StreamConnectionEvents extends ExchangeDependencies {
  /** The stream is open. */
  onOpen(welcome: AttachWelcome): void;
  /** A welcome has arrived. Without a stream, every request gets one. */
  onWelcome(welcome: AttachWelcome): void;
  /** The connection was lost, or the server stopped responding. */
  onLost(): void;
  onEvents(batches: readonly WatchBatch[]): void;
  onReplies(replies: readonly Reply[]): void;
  onPong(number: number): void;
  onDrain(): void;
  /**
   * The stream is gone, or failed to open. A new one is opened if `isWanted`.
   *
   * @param isServed - The server is healthy, and the stream was closed only because it refused one
   *   call.
   */
  onDown(isServed: boolean): void;
  /**
   * The server guarantees that no unanswered operation on this stream was or will be applied.
   * Called before `onDown`.
   */
  onNothingApplied(): void;
  /**
   * A server refused the stream with a non-retryable error. Returns true if the pipeline has
   * handled it; otherwise another server is tried.
   */
  onRefused(detail: ErrorDetail, address: string): boolean;
  /** The connection has changed from streams to requests. It has never sent an operation. */
  onFallback(): void;
  /** A new stream is about to be opened, if one is wanted. `rounds` has the failures so far. */
  onRetry(rounds: Pick<RetryRounds, 'problem' | 'pauses'>): void;
  /** Too many responses were invalid. */
  onGarbled(failure: Failure & { kind: 'garbled' }, address: string): void;
  /** Whether a response is currently awaited. */
  isWaiting(): boolean;
  /** Whether a stream is needed. */
  isWanted(): boolean;
  /** How long a server may be silent while a response is awaited, in milliseconds. */
  silenceMs(): number;
}
