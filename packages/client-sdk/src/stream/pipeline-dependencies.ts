import type { AttachWelcome, ErrorDetail, WatchBatch } from '@zkl/protocol/lean';
import type { Reply } from '@zkl/wire';
import type { Failure } from '../errors/call-failure.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import type { Endpoint } from '../cluster/endpoint.js';
import type { Histories } from '../cluster/histories.js';
import type { ClusterView, Route, Router } from '../cluster/router.js';
import type { ExchangeDependencies } from './exchange-stream.js';
import type { PipelineSession } from './pipeline-session.js';
import type { SeenZxid } from './seen-zxid.js';

/** What a pipeline shares with its client. */
export interface StreamConnectionDependencies {
  readonly options: ResolvedOptions;
  readonly router: Router;
  readonly histories: Histories;
  /** Whether it makes requests: it cannot stream them, or is not to. */
  readonly byRequests: boolean;
  /** Where to go: to the leader, or to the one server that the client is pinned to. */
  readonly route: () => Route;
  /** A server told of the cluster. */
  readonly onView: (endpoint: Endpoint, view: ClusterView) => void;
  /** Learns where the servers are; rejects when nobody tells. */
  readonly learnMembers: () => Promise<void>;
  /** Asks another server who leads; `onTold` comes when the router knows what it said, and not at all when it said nothing. */
  readonly askAnother: (silent: Endpoint, onTold: () => void) => void;
}

/** What a pipeline needs beside its connection. */
export interface PipelineDependencies extends StreamConnectionDependencies {
  readonly seen: SeenZxid;
  readonly session: PipelineSession | undefined;
  /**
   * Of a client that makes requests: whether this is the pipeline that has its watches, and nothing
   * else.
   */
  readonly isForWatches: boolean;
  /** Streams do not come through: the client makes requests from now on. */
  readonly onUnsupported: () => void;
}

/** What a connection is told to do, and tells. */
export interface StreamConnectionEvents extends ExchangeDependencies {
  /** The stream stands. */
  onOpen(welcome: AttachWelcome): void;
  /** The connection was lost, or the server fell silent. */
  onLost(): void;
  onEvents(batches: readonly WatchBatch[]): void;
  onReplies(replies: readonly Reply[]): void;
  onPong(number: number): void;
  onDrain(): void;
  /**
   * The stream is gone, whether it stood or not. Another one will be opened while somebody wants one.
   *
   * @param isServed - It was left because of a refusal of one call, by a server that serves.
   */
  onDown(isServed: boolean): void;
  /** Of what was sent on the stream and has no answer, nothing took effect, or will: the server never passed it on. Comes before `onDown`. */
  onNothingApplied(): void;
  /** A server refused for good: whatever waits cannot be served. True when the user has dealt with it; else it is tried elsewhere. */
  onRefused(detail: ErrorDetail, address: string): boolean;
  /**
   * Streams in both directions do not come through. Called at most once, and only while no stream
   * ever stood.
   */
  onUnsupported(): void;
  /** Too many answers made no sense. */
  onGarbled(failure: Failure & { kind: 'garbled' }, address: string): void;
  /** Whether an answer is waited for at present. */
  isWaiting(): boolean;
  /** Whether a stream is needed. */
  isWanted(): boolean;
  /** How long silence is borne while an answer is waited for, in milliseconds. */
  silenceMs(): number;
}
