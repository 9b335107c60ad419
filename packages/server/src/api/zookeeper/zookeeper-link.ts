import { compareZxid, type Zxid } from '@zkl/consensus';
import type { ChangeTail, OrderingBarriers, ReadSteps } from '@zkl/state-machine';
import { encodeCommand, type Acl, type AuthId, type Result, type SingleReply } from '@zkl/wire';
import type { ConnectRequest, Link, LinkEvents, LinkQuery } from '@zkl/zookeeper';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { ConnectionCharges } from '../../coordination/client-limits/connection-usage.ts';
import type { Client, Owner } from '../../coordination/client-limits/per-owner-accounting.ts';
import { answerCount, answerOne } from '../../coordination/request/answer-query.ts';
import { WriteCompletion } from '../../coordination/request/write-completion.ts';
import type { WriteReply, WriteRequest } from '../../coordination/request/write-path.ts';
import { grantedTimeoutMs } from '../../coordination/request/granted-session-timeout.ts';
import { secretHashOf, type AccessVerdict } from '../../coordination/session/session-access.ts';
import type { SessionStream } from '../../coordination/stream/session-stream.ts';
import type { SessionStreamDependencies } from '../../coordination/stream/stream-dependencies.ts';
import { STREAM_LAYOUT } from '../../coordination/stream/stream-attachment.ts';
import type { StreamPort } from '../../coordination/stream/stream-output.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { ADMIN, EXISTS, READ } from '../../security/auth/rights.ts';
import type { SessionTokens } from './session-tokens.ts';

type SharedWithStreams = 'state' | 'slices' | 'readBarrier' | 'access' | 'attachments' | 'limits' | 'replicatedLimits';

/** What all ZooKeeper connections of a server share. */
export interface LinkDependencies extends Pick<Link, 'protects'>, Pick<SessionStreamDependencies, SharedWithStreams> {
  readonly openStream: (port: StreamPort, permit: Permit | undefined) => SessionStream;
  readonly submitWrite: (request: WriteRequest, done: (reply: WriteReply) => void) => void;
  readonly barriers: OrderingBarriers;
  readonly tokens: SessionTokens;
  /** Calls back when sessions can be opened, or with the reason why they cannot. */
  readonly whenAvailable: (done: (failure: Failure | undefined) => void) => void;
  /** Makes the leader reject the session's heartbeats, so that it expires at its deadline. */
  readonly endSession: (session: Zxid) => void;
}

const CONNECT_MS = 5_000;
const CHILDREN_PAGE = 10_000;
const HELLO = { layout: STREAM_LAYOUT, endsWithConnection: false };
const AHEAD = rejected('NOT_SYNCED', {
  message: 'The client has seen a zxid that this cluster has not reached: check its servers, and restart it.',
});

/**
 * The server's side of one ZooKeeper connection. Writes and heartbeats use the same session stream
 * as the SDK's, so grants, audit, admission and retries apply to them without a second copy.
 */
export class ZooKeeperLink implements Link {
  #stream: SessionStream | undefined;
  #session: Zxid | undefined;
  #isAuthenticating = false;
  #isClosed = false;
  #watches = 0;
  /** True if this connection opened its session beyond `limits.sessionsMax`. */
  #isInReserve = false;

  readonly socketAuthIds: readonly AuthId[];
  readonly protects: Link['protects'];
  readonly #dependencies: LinkDependencies;
  readonly #permit: Permit | undefined;
  readonly #events: LinkEvents;
  readonly #holding: ConnectionCharges;

  constructor(
    dependencies: LinkDependencies,
    permit: Permit | undefined,
    authIds: AuthId[],
    events: LinkEvents,
    holding: ConnectionCharges,
  ) {
    this.socketAuthIds = authIds;
    this.protects = dependencies.protects;
    this.#dependencies = dependencies;
    this.#permit = permit;
    this.#events = events;
    this.#holding = holding;
    const destroy = holding.close;
    holding.close = () => {
      // A closed connection has left only its socket, which may still hold unsent bytes.
      queueMicrotask(this.#isClosed ? destroy : () => events.onEvicted());
    };
  }

  get owner(): Owner {
    return this.#holding.owner;
  }

  takeWatch(bytes: number): boolean {
    const isTaken = this.#holding.take(bytes, this.#permit) === undefined;
    if (isTaken) this.#countWatches(1);
    return isTaken;
  }

  releaseWatch(bytes: number): void {
    this.#holding.add('memoryBytes', -bytes);
    this.#countWatches(-1);
  }

  setBuffered(bytes: number): void {
    this.#holding.setBuffered(bytes);
  }

  attach(request: ConnectRequest): void {
    const { state, readBarrier } = this.#dependencies;
    const { session, lastSeen } = request;
    const refusal =
      this.#permit?.check({ method: session ? 'Attach' : 'Open', need: 'write somewhere' }) ?? this.#identify();
    if (refusal !== undefined) return this.#fail(refusal);
    const isAhead = (): boolean => compareZxid(lastSeen, state.appliedZxid) > 0;
    const proceed = (): void =>
      isAhead() ? this.#fail(AHEAD) : session ? this.#resume(request, session) : this.#open(request);
    this.#dependencies.whenAvailable((failure) => {
      if (failure !== undefined) return this.#fail(failure);
      if (!isAhead() && (session === undefined || state.session(session) !== undefined)) return proceed();
      // This server may lag. Only a quorum can tell that a session or a zxid does not exist.
      return readBarrier((reason) => (reason === undefined ? proceed() : this.#fail(rejected('NO_LEADER'))));
    });
  }

  get wantsMore(): boolean {
    return this.#stream?.wantsMore === true;
  }

  submit(operations: Uint8Array): void {
    this.#stream?.onOperations(operations);
  }

  ping(number: number): void {
    const refusal = this.#session && this.#checkToken('KeepAlive', this.#session);
    if (refusal === undefined) this.#stream?.onPing(number);
    else this.#stream?.end(refusal);
  }

  beforeWrite(clientId: string, requestId: number, callback: () => void): () => void {
    return this.#dependencies.barriers.add(clientId, requestId, callback);
  }

  read({ query, path, startAfter, pageSize = CHILDREN_PAGE }: LinkQuery): SingleReply {
    const { state } = this.#dependencies;
    const single = { query, path, startAfter, pageSize, flags: 0 };
    return answerOne(state, single, state.appliedZxid, 0, this.#permit, true);
  }

  count(path: string): ReadSteps<SingleReply> {
    return answerCount(this.#dependencies.state, path, 0, this.#permit);
  }

  childCount(path: string): number {
    return this.#dependencies.state.childCount(path);
  }

  followChanges(): ChangeTail {
    return this.#dependencies.state.followChanges();
  }

  countRequest(isFailure: boolean, nowMs: number): void {
    this.owner.counts.add(isFailure, nowMs);
  }

  get isSliceSpent(): boolean {
    return this.#dependencies.slices.isSpent;
  }

  chargeSlice(ms: number): void {
    this.#dependencies.slices.charge(ms);
  }

  awaitSlice(resume: () => void, hasBegun: boolean): void {
    this.#dependencies.slices.wait(this.owner, resume, hasBegun);
  }

  aclOf(path: string): Acl | undefined {
    return this.#dependencies.state.aclOf(path);
  }

  ephemerals(): readonly string[] {
    return this.#session === undefined ? [] : this.#dependencies.state.ephemerals(this.#session);
  }

  maySee(path: string, children: boolean): boolean {
    return this.#permit?.allows({ method: 'Watch', rights: children ? READ : EXISTS }, path) ?? true;
  }

  get isSuper(): boolean {
    return this.#permit?.isEnforced === true && this.#permit.allows({ method: 'SetAcl', rights: ADMIN }, '/');
  }

  async authenticate(token: string): Promise<boolean> {
    const hash = this.#permit?.knownHashOf(token);
    if (this.#permit === undefined || hash === undefined) return true;
    // A rejected token ends the stream. The client must get AUTHFAILED before the connection
    // closes, or it reconnects and sends the token again.
    this.#isAuthenticating = true;
    const failure = await this.#permit.authenticate(token);
    this.#isAuthenticating = failure !== undefined;
    if (failure === undefined && this.#stream?.ended === true) this.#fail(rejected('CONNECTION_LOSS'));
    if (failure === undefined) this.#dependencies.tokens.set(this.#session!, hash);
    const limited = failure === undefined ? this.#identify() : undefined;
    if (limited !== undefined) this.#fail(limited);
    const { clients } = this.#dependencies.attachments;
    const listed = this.#session && clients.get(this.#session);
    if (listed !== undefined) clients.set(this.#session!, { ...listed, caller: this.#permit.callerName });
    return failure === undefined;
  }

  close(): void {
    this.#isClosed = true;
    // The stream may be in the middle of the callback that closes the connection.
    queueMicrotask(() => this.#stream?.end());
  }

  get #client(): Client {
    return { owner: this.owner, permit: this.#permit };
  }

  #identify(): Failure | undefined {
    const watches = this.#watches;
    this.#countWatches(-watches);
    const failure = this.#holding.identify(this.#permit);
    this.#countWatches(watches);
    if (failure !== undefined || this.#session === undefined) return failure;
    const refusal = this.#dependencies.replicatedLimits.identify(this.#session, this.#client, this.#isInReserve);
    // Left to expire, the session would use up the share of the other callers at this address.
    if (refusal) this.#write(encodeCommand({ kind: 'sessionClose' }, { session: this.#session }), () => undefined);
    return refusal;
  }

  #countWatches(change: number): void {
    this.#watches += change;
    this.owner.zookeeperWatches += change;
  }

  #open({ secret, timeoutMs: askedMs }: ConnectRequest): void {
    const { state } = this.#dependencies;
    this.#isInReserve = state.sessionCount >= state.rules.limits.sessionsMax;
    const timeoutMs = grantedTimeoutMs(this.#dependencies, this.#client, askedMs);
    this.#write(encodeCommand({ kind: 'sessionOpen', timeoutMs, secretHash: secretHashOf(secret, true) }), (result) => {
      if (result.kind === 'sessionOpened') this.#begin(result.session, secret, 0, result.zxid);
    });
  }

  /** `sessionAttach` fences the previous connection, so every check comes before it. */
  #resume({ secret, lastSeen }: ConnectRequest, session: Zxid): void {
    const credentials = { session, secret, lastSeen, history: undefined, isZooKeeper: true };
    const onVerdict = (verdict: AccessVerdict): void => {
      if (verdict.kind === 'gone') return this.#fail(rejected('SESSION_EXPIRED'));
      if (verdict.kind === 'refused') return this.#fail(verdict.failure);
      const refusal = this.#permit?.checkHeartbeat('Attach', verdict.timeoutMs) ?? this.#checkToken('Attach', session);
      if (refusal !== undefined) return this.#fail(refusal);
      return this.#write(encodeCommand({ kind: 'sessionAttach' }, { session }), (result) => {
        if (result.kind === 'sessionAttached') this.#begin(session, secret, result.attachment, result.zxid);
      });
    };
    const call = { method: 'Attach', permit: this.#permit };
    this.#dependencies.access.check(credentials, performance.now() + CONNECT_MS, onVerdict, call);
  }

  #checkToken(method: string, session: Zxid): Failure | undefined {
    return this.#permit?.checkSessionToken(method, this.#dependencies.tokens.hashOf(session));
  }

  #write(operation: Uint8Array, done: (result: Result) => void): void {
    if (this.#isClosed) return;
    const request = { operation, hasWriteId: false, deadlineMs: performance.now() + CONNECT_MS };
    const completion = new WriteCompletion(this.#dependencies.replicatedLimits, this.#client, operation);
    this.#dependencies.submitWrite(request, (reply) => {
      const result = completion.finishReply(reply);
      if ('code' in result) return this.#fail(result);
      return this.#isClosed ? undefined : done(result);
    });
  }

  /** @param lastSeen - The write that opened or attached the session, which reads must see. */
  #begin(session: Zxid, secret: Uint8Array, attachment: number, lastSeen: Zxid): void {
    const [events, permit] = [this.#events, this.#permit];
    const port: StreamPort = {
      // The front end limits its own output, and stops submitting when the client does not read.
      writable: true,
      detectsClientGone: false,
      acceptsGuardedWrites: true,
      protocol: 'zookeeper',
      remoteAddress: this.socketAuthIds.find(({ scheme }) => scheme === 'ip')?.id,
      welcome: (_zxid, { timeoutMs }) => events.onAttached({ session, timeoutMs, attachment }),
      step: ({ replies, pong }) => {
        if (replies.length > 0) events.onReplies(replies);
        if (pong > 0) events.onPong(pong);
      },
      goodbye: (failure = rejected('CONNECTION_LOSS')) => {
        if (this.#isAuthenticating) return;
        // End a revoked caller's session now, so that its ephemeral znodes do not wait for the
        // timeout.
        if (permit?.isRevoked === true && permit.identity.by === 'token') this.#dependencies.endSession(session);
        this.#fail(failure);
      },
    };
    this.#session = session;
    this.#stream = this.#dependencies.openStream(port, permit);
    this.#stream.whenWantsMore(() => events.onWantsMore());
    const history = new Uint8Array(0);
    const credentials = { session, secret, lastSeen, history, isZooKeeper: true };
    // The state machine counts attachments from 0, and the leader's heartbeats from 1.
    this.#stream.onHello({ ...HELLO, credentials, attachment: attachment + 1, lastSeen, history });
  }

  #fail({ code, message }: Failure): void {
    this.#events.onEnd(code === 'SESSION_EXPIRED' || code === 'AUTH_FAILED', message ?? code);
  }
}
