import { Outcome, type AttachWelcome, type ResponseHeader } from '@zkl/protocol/lean';
import {
  isTlsFailure,
  failsFast,
  otherHistoryRefusal,
  tooOldRefusal,
  type Failure,
  type Problem,
} from '../../../transport/errors/call-failure.ts';
import { Liveness } from '../../cluster/server-liveness-check.ts';
import type { Refusal } from '../../../transport/channel/channel.ts';
import { RetryRounds } from '../../cluster/retry-rounds.ts';
import { BackoffTimer } from '../../cluster/backoff-timer.ts';
import type { Endpoint } from '../../cluster/endpoint.ts';
import type { ServerConnection } from '../../cluster/server-connection.ts';
import type { TokenResult } from '../../../transport/credentials/token-source.ts';
import { ExchangeStream } from './exchange-stream.ts';
import { authRefusalOf } from '../operation-errors.ts';
import type { StreamConnectionEvents, StreamConnectionDependencies } from './pipeline-dependencies.ts';
import { shouldMoveToLeader } from './leader-affinity.ts';
import type { Origin } from '../../shared/pipeline-operation.ts';
import type { SessionStream, SessionStreamEnd, SessionStreamListener } from './session-stream.ts';
import { explained } from '../../../transport/channel/call-results.ts';
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';

/** The minimum time between moves to a leader, in milliseconds: servers may name different ones. */
const MOVE_PAUSE_MS = 1_000;
/** The longest pause within one transfer, in milliseconds. */
const TRANSFER_GAP_MS = 1_000;

/**
 * Keeps one session stream open while it is needed. It chooses the server, fails over if that
 * server is lost, silent or refusing, and backs off while no server is available. If its first
 * stream is unsupported, it uses individual requests from then on.
 */
export class StreamConnection {
  readonly #dependencies: StreamConnectionDependencies;
  readonly #events: StreamConnectionEvents;
  #rounds: RetryRounds;
  #state: 'idle' | 'finding' | 'opening' | 'open' | 'pausing' | 'closed' = 'idle';
  #stream: SessionStream | undefined;
  #endpoint: Endpoint | undefined;
  /** The connection of the current or last stream. */
  #connection!: ServerConnection;
  #everOpen = false;
  #byRequests: boolean;
  #openingAtMs = 0;
  /** After a server's shutdown even an idle client reconnects, to learn of further new members. */
  #followsMembers = false;
  /** The value of `ClusterUuids.changes` when the stream was opened. */
  #changes = 0;
  /** When the last move ended. Infinity until then, or slow handshakes would move it forever. */
  #movedAtMs = Number.NEGATIVE_INFINITY;
  readonly #pausing = new BackoffTimer(() => {
    this.#state = 'idle';
    this.#connectIfWanted();
  });
  #silenceTimer: ReturnType<typeof setTimeout> | undefined;
  /** What the stream was opened with. */
  #token: TokenResult | undefined;
  #stopRenewal: (() => void) | undefined;
  /** The stream's server and the current leader, which can change while the stream is open. */
  origin: Origin = { serverId: 0, leaderId: 0 };

  constructor(dependencies: StreamConnectionDependencies, events: StreamConnectionEvents) {
    this.#dependencies = dependencies;
    this.#events = events;
    this.#byRequests = dependencies.beginsWithRequests;
    this.#rounds = new RetryRounds(dependencies.router);
  }

  /** The stream, once it is open. */
  get open(): SessionStream | undefined {
    return this.#state === 'open' ? this.#stream : undefined;
  }

  /** The last failure; or, if there was none, that the current server has not responded yet. */
  get problem(): Problem | undefined {
    if (this.#rounds.problem !== undefined || this.#endpoint === undefined) return this.#rounds.problem;
    return { failure: { kind: 'slow' }, address: this.#endpoint.address };
  }

  /** Whether the stream is on the leader (or pinned server), or no better server is known. */
  get isOnPreferredServer(): boolean {
    if (this.#dependencies.route().kind === 'server') return this.#endpoint?.serverId === this.pinned;
    return performance.now() - this.#movedAtMs < MOVE_PAUSE_MS || !shouldMoveToLeader(this.#dependencies, this.origin);
  }

  /** Whether the stream is at least `ageMs` old, and large messages move on its connection. */
  isTransferring(ageMs: number): boolean {
    const nowMs = performance.now();
    return (
      nowMs - this.#openingAtMs >= ageMs &&
      this.#endpoint !== undefined &&
      this.#connection.transferredSince(nowMs - TRANSFER_GAP_MS)
    );
  }

  /** Records a newer epoch seen in a reply, which means that there was an election. */
  learnEpoch(epoch: number): void {
    if (this.#endpoint !== undefined)
      this.#dependencies.onView(this.#endpoint, { serverId: this.origin.serverId, leaderId: 0, epoch });
  }

  /** Opens a stream unless one is open or opening. Shortens a backoff to `withinMs`. */
  ensureOpen(withinMs = Number.POSITIVE_INFINITY): void {
    if (this.#state === 'idle') this.#connect();
    else if (this.#state === 'pausing') this.#pausing.endWithin(withinMs);
    this.armSilence();
  }

  /** Resets the backoff after a successful reply. */
  served(): void {
    if (this.#rounds.pauses === 0 && this.#rounds.problem === undefined) return;
    this.#rounds = new RetryRounds(this.#dependencies.router);
    this.#endpoint?.succeeded();
  }

  /** Reconnects to the leader or the pinned server. `isServed` is passed on to `onDown`. */
  move(isServed = false): void {
    if (this.#state !== 'open' && this.#state !== 'opening') return;
    this.#movedAtMs = Number.POSITIVE_INFINITY;
    this.#drop(isServed);
    this.#connectIfWanted();
  }

  /** Replaces a working stream on the same server, since others might be unreachable. */
  reopen(): void {
    const endpoint = this.#endpoint;
    if (endpoint === undefined || !this.isOnPreferredServer) return this.move(true);
    this.#drop(true);
    if (this.#state === 'idle' && this.#events.isWanted()) this.#openAt(endpoint);
  }

  /** Fails over from a server that cannot serve now. Its refusal may name the leader. */
  leave(refusal: Refusal): void {
    const endpoint = this.#endpoint;
    if (endpoint === undefined) return;
    this.#drop();
    this.#onServerRefused(endpoint, refusal);
  }

  /** Backs off after a temporary refusal that any server would give, then retries. */
  pause(refusal: Refusal): void {
    const address = this.#endpoint?.address ?? '';
    this.#drop(true);
    this.#rounds.note(address, refusal);
    this.#pause();
  }

  /** Closes the stream because the server violated the protocol. */
  garbled(reason: string): void {
    this.#onEnd(this.#endpoint, { kind: 'garbled', reason, cause: undefined });
  }

  /** Sends a session heartbeat, if the stream is open. */
  ping(number: number): void {
    if (this.open === undefined) return;
    this.open.ping(number);
    this.armSilence();
  }

  /** Starts checking whether the server is alive, for as long as a response is awaited. */
  armSilence(): void {
    const endpoint = this.#endpoint;
    if (this.#silenceTimer !== undefined || endpoint === undefined || !this.#isWaiting()) return;
    const liveness = new Liveness(this.#connection, this.#events.silenceMs());
    const look = (): void => {
      this.#silenceTimer = undefined;
      if (this.#endpoint !== endpoint || !this.#isWaiting()) return;
      const health = liveness.look();
      if (health === 'dead') return this.#onSilent(endpoint);
      arm();
      if (health === 'suspect') this.#onSuspect(endpoint);
    };
    const arm = (): void => {
      this.#silenceTimer = backgroundTimeout(look, liveness.lookEveryMs);
    };
    arm();
  }

  close(): void {
    this.#drop();
    this.#pausing.stop();
    this.#state = 'closed';
  }

  #isWaiting(): boolean {
    return this.#state === 'opening' || (this.#state === 'open' && this.#events.isWaiting());
  }

  /** The id of the server that the client is pinned to, if any. */
  get pinned(): number | undefined {
    const route = this.#dependencies.route();
    return route.kind === 'server' ? route.serverId : undefined;
  }

  /** Whether no server has accepted this client yet, on this stream or any other. */
  get #isNewClient(): boolean {
    return !this.#everOpen && this.#dependencies.router.epoch === 0;
  }

  #connectIfWanted(): void {
    this.#events.onRetry(this.#rounds);
    if (this.#state === 'idle' && (this.#followsMembers || this.#events.isWanted())) this.#connect();
  }

  #connect(): void {
    const { router } = this.#dependencies;
    const pinned = this.pinned;
    if (pinned !== undefined && router.byServerId(pinned) === undefined) return this.#find();
    const endpoint = router.pick(this.#dependencies.route(), this.#rounds.tried);
    if (endpoint === undefined) {
      this.#rounds.tried.clear();
      const { failure, address = '' } = this.#rounds.problem ?? {};
      // A client that was accepted before keeps retrying for a while: it may have a lock to
      // release.
      const isShutOut = this.#rounds.isShutOutFor(this.#isNewClient ? 0 : this.#dependencies.options.timeoutMs);
      const isTold = failsFast(failure, isShutOut) || (!this.#everOpen && this.#rounds.isAllTls(failure));
      if (isTold && failure.detail !== undefined) this.#events.onRefused(failure.detail, address);
      this.#pause();
    } else this.#openAt(endpoint);
  }

  #find(): void {
    this.#state = 'finding';
    const goOn = (): void => {
      if (this.#state !== 'finding') return;
      this.#state = 'idle';
      const pinned = this.pinned;
      if (pinned === undefined || this.#dependencies.router.byServerId(pinned) !== undefined) this.#connectIfWanted();
      else this.#pause();
    };
    this.#dependencies.learnMembers().then(goOn, (error: unknown) => {
      // Report the auth error, or a refused client would only see "server not found".
      const detail = this.#isNewClient && authRefusalOf(error);
      if (detail) this.#events.onRefused(detail, 'the cluster');
      goOn();
    });
  }

  #openAt(endpoint: Endpoint): void {
    const connection = endpoint.connectionFor(this.#dependencies.traffic);
    const { channel } = connection;
    const { streaming } = this.#dependencies;
    if (!this.#byRequests && channel.openStream === undefined) return this.#fallBack();
    this.#state = 'opening';
    this.#openingAtMs = performance.now();
    this.#changes = this.#dependencies.clusterUuids.changes;
    this.#endpoint = endpoint;
    this.#connection = connection;
    this.#token = this.#dependencies.options.tokens?.tokenFor(endpoint.url);
    const listener = this.#listenTo(endpoint);
    this.#stream =
      this.#byRequests || streaming === undefined
        ? new ExchangeStream(channel, this.#events, listener, streaming)
        : new streaming.AttachStream(channel, this.#events.hello(), listener);
    this.armSilence();
  }

  #listenTo(endpoint: Endpoint): SessionStreamListener {
    return {
      onWelcome: (welcome) => {
        this.#connection.answered();
        this.#events.onWelcome(welcome);
        this.#onWelcome(endpoint, welcome);
      },
      onMet: (header, welcome) => {
        this.#events.onWelcome(welcome);
        this.#connection.answered();
        if (!this.#dependencies.clusterUuids.admits(endpoint, header)) return this.#onOtherUuid(endpoint);
        this.origin = { serverId: header.serverId, leaderId: header.leaderId };
        this.#dependencies.onView(endpoint, header);
      },
      onLeader: ({ leaderId, epoch, history, membersZxid, members }) => {
        const { serverId } = this.origin;
        if (!this.#dependencies.clusterUuids.admits(endpoint, { history })) return this.#onOtherUuid(endpoint);
        this.origin = { serverId, leaderId };
        this.#dependencies.onView(endpoint, { serverId, leaderId, epoch, membersZxid, sentMembers: members });
      },
      onEvents: (batches) => {
        this.#connection.answered();
        this.#events.onEvents(batches);
      },
      onReplies: (replies) => {
        this.#connection.answered();
        this.#events.onReplies(replies);
      },
      onPong: (number) => {
        this.#connection.answered();
        this.#events.onPong(number);
      },
      onDrain: () => this.#events.onDrain(),
      onEnd: (end) => this.#onEnd(endpoint, end),
    };
  }

  #onWelcome(endpoint: Endpoint, welcome: AttachWelcome): void {
    const { header } = welcome;
    const { clusterUuids } = this.#dependencies;
    if (header === undefined) return this.garbled('The Welcome message of the session stream has no header');
    if (!clusterUuids.admits(endpoint, header)) return this.#onOtherUuid(endpoint);
    if (endpoint.isProven) return this.#begin(endpoint, welcome, header);
    const stream = this.#stream;
    void clusterUuids.prove(endpoint).then((failure) => {
      if (this.#stream !== stream) return;
      if (failure === undefined) this.#begin(endpoint, welcome, header);
      else if (failure.kind === 'other') this.#onOtherUuid(endpoint);
      else this.#onSilent(endpoint);
    });
  }

  /** Starts using the stream, once the server is known to have the client's cluster UUID. */
  #begin(endpoint: Endpoint, welcome: AttachWelcome, header: ResponseHeader): void {
    this.origin = { serverId: header.serverId, leaderId: header.leaderId };
    this.#state = 'open';
    this.#everOpen = true;
    this.#movedAtMs = Math.min(this.#movedAtMs, performance.now());
    if (this.#token !== undefined && welcome.tokenHoldsMs > 0) {
      // After a renewal, a new stream presents the new token. A session stays `connected`.
      const { tokens } = this.#dependencies.options;
      this.#stopRenewal = tokens?.renew(this.#token, welcome.tokenHoldsMs, () => this.reopen());
    }
    this.#dependencies.onView(endpoint, header);
    if (this.#dependencies.route().kind === 'leader' && !this.isOnPreferredServer) return this.move();
    this.#followsMembers = false;
    this.#events.onOpen(welcome);
  }

  /**
   * Handles a silent server, which may be paused or just slow. Its peers find out first, so fail
   * over as soon as they report a new leader, and keep waiting while they do not.
   */
  #onSuspect(endpoint: Endpoint): void {
    const { kind } = this.#dependencies.route();
    // Handshakes queue up after a failover, and asking another server would add one more.
    if (kind === 'server' || (kind === 'any' && this.#state === 'opening' && this.#everOpen)) return;
    const askedAtMs = performance.now();
    this.#dependencies.askAnother(endpoint, () => {
      if (this.#endpoint !== endpoint || !this.#isWaiting() || this.#connection.answeredSince(askedAtMs)) return;
      if (this.#dependencies.router.isLedByOtherThan(endpoint)) this.#onSilent(endpoint);
    });
  }

  #onSilent(endpoint: Endpoint): void {
    this.#drop();
    this.#events.onLost();
    this.#elsewhere(endpoint, { kind: 'slow' });
  }

  #onEnd(endpoint: Endpoint | undefined, end: SessionStreamEnd): void {
    if (endpoint === undefined || this.#endpoint !== endpoint) return;
    if (end.kind === 'goodbye' && end.detail.outcome === Outcome.REJECTED) this.#events.onNothingApplied();
    this.#drop();
    if (end.kind === 'lost' && end.sent) this.#events.onLost();
    if (end.kind === 'goodbye') {
      const { detail } = end;
      // A member list can arrive in the same read, and `Discovery` adopts it in a microtask.
      if (detail.code === 'SHUTTING_DOWN') queueMicrotask(() => this.#followMembers());
      return this.#onServerRefused(endpoint, { kind: 'refused', code: '', message: '', detail });
    }
    if (end.kind === 'unimplemented' && end.status === undefined && this.#byRequests) {
      // Another server may run a newer release. If none does, this error is reported.
      return this.#elsewhere(endpoint, tooOldRefusal());
    }
    if (end.kind === 'unimplemented' && !this.#byRequests && !this.#everOpen) return this.#fallBack();
    const failure = explained(end);
    if (failure.kind === 'refused' && !isTlsFailure(failure)) this.#onServerRefused(endpoint, failure);
    else this.#elsewhere(endpoint, failure);
  }

  /** No stream has been open, so the pipeline's operations are all still queued, and stay so. */
  #fallBack(): void {
    this.#byRequests = true;
    this.#events.onFallback();
    this.#connectIfWanted();
  }

  /** Reconnects even if the client is idle, provided that the members have ever changed. */
  #followMembers(): void {
    this.#followsMembers ||= this.#dependencies.router.membersZxid > 0n;
    if (this.#followsMembers && this.#state === 'idle') this.#connect();
  }

  #onServerRefused(endpoint: Endpoint, refusal: Refusal): void {
    const { detail } = refusal;
    if (endpoint.pair?.onRefused(this.#connection, detail?.code)) return this.#connectIfWanted();
    this.#dependencies.options.tokens?.onRefused(detail?.code);
    if (detail?.rolledBack === true) this.#dependencies.clusterUuids.onRollback(this.#changes);
    if (detail?.code === 'OTHER_HISTORY') return this.#onOtherUuid(endpoint, refusal);
    if (detail !== undefined && !detail.retryable && this.#events.onRefused(detail, endpoint.address)) return;
    this.#rounds.note(endpoint.address, refusal);
    this.#dependencies.router.refused(endpoint, detail?.leaderId ?? 0);
    this.#rounds.tried.add(endpoint);
    this.#connectIfWanted();
  }

  /** Handles a different cluster UUID: reconnects once the client has decided which to use. */
  #onOtherUuid(endpoint: Endpoint, refusal = otherHistoryRefusal()): void {
    const { clusterUuids } = this.#dependencies;
    const { changes } = clusterUuids;
    this.#drop();
    this.#rounds.note(endpoint.address, refusal);
    this.#rounds.tried.add(endpoint);
    if (this.#state !== 'idle') return;
    this.#state = 'finding';
    void clusterUuids.settle(endpoint).then(() => {
      if (this.#state !== 'finding') return;
      if (clusterUuids.refusal) this.#rounds.note(endpoint.address, clusterUuids.refusal);
      if (clusterUuids.changes !== changes) this.#rounds.tried.clear();
      this.#state = 'idle';
      this.#connectIfWanted();
    });
  }

  /** Tries the next server: immediately, or after a backoff if all have been tried. */
  #elsewhere(endpoint: Endpoint, failure: Failure): void {
    const isTooOften = this.#rounds.failed(endpoint, failure);
    if (isTooOften && failure.kind === 'garbled') this.#events.onGarbled(failure, endpoint.address);
    this.#connectIfWanted();
  }

  #pause(): void {
    this.#followsMembers = false;
    this.#state = 'pausing';
    this.#pausing.begin(this.#rounds.pauseMs());
  }

  #drop(isServed = false): void {
    if (this.#state !== 'open' && this.#state !== 'opening') return;
    this.#stream?.close();
    this.#stream = undefined;
    this.#endpoint = undefined;
    this.#state = 'idle';
    clearTimeout(this.#silenceTimer);
    this.#silenceTimer = undefined;
    this.#stopRenewal?.();
    this.#events.onDown(isServed);
  }
}
