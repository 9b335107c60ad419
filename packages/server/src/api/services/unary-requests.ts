import { Code, ConnectError, type HandlerContext } from '@connectrpc/connect';
import type { ServerId, Zxid } from '@zkl/consensus';
import {
  Consistency,
  type KeepAliveRequest,
  type ReadOptions,
  type ResponseHeader,
  type SessionRef,
  type WriteId as ProtoWriteId,
} from '@zkl/protocol';
import {
  encodeCommand,
  ERROR_CODES,
  type Command,
  type ErrorCode,
  type ReadSteps,
  type Result,
  type ZnodeStateMachine,
} from '@zkl/state-machine';
import { unaryWriteBytes } from '../../options/memory-warnings.ts';
import { NEEDS } from '../../security/auth/required-rights.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import type { Client, Owners } from '../../coordination/client-limits/per-owner-accounting.ts';
import type { ReplicatedLimits } from '../../coordination/client-limits/session-client-id-limits.ts';
import type { Admission } from '../../coordination/request/admission.ts';
import { admitWrite, type WriteRules } from '../../coordination/request/admit-write.ts';
import { deadlineOf, type GiveUp } from '../../coordination/request/deadline.ts';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { noLeader } from '../../coordination/request/leader-wait.ts';
import { awaitRead, type ReadPathDependencies } from '../../coordination/request/read-path.ts';
import { WriteCompletion } from '../../coordination/request/write-completion.ts';
import {
  submitWrite,
  type WritePathDependencies,
  type WriteReply,
  type WriteRequest,
} from '../../coordination/request/write-path.ts';
import type { LevelGate } from '../../replica/feature-levels/level-gate.ts';
import { addressOf, permitOf } from '../rpc/call-context-values.ts';
import {
  awaitedBy,
  type SessionAccess,
  type SessionCall,
  type SessionCredentials,
} from '../../coordination/session/session-access.ts';
import { admitted, type End } from './admitted-call.ts';
import { credentialsOf, isSession, NO_SESSION } from './parse-session-credentials.ts';
import { readWriteId, reusedWriteId } from './write-id.ts';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';

/** The parts of the server that unary calls of all services use. */
export interface UnaryRequestsDependencies extends WriteRules, WritePathDependencies, ReadPathDependencies {
  readonly serverId: ServerId;
  readonly state: ZnodeStateMachine;
  readonly levelGate: Pick<LevelGate, 'refusal' | 'isUndecided'>;
  readonly admission: Admission;
  readonly owners: Owners;
  readonly replicatedLimits: ReplicatedLimits;
  readonly access: SessionAccess;
  readonly requestTimeoutMs: number;
  /**
   * Called when a request finishes, for metrics: the method name, the error code or OK, and the
   * duration.
   */
  readonly onRequestEnd: (method: string, code: ErrorCode | 'OK', durationMs: number) => void;
}

/** Bytes that a pending read counts towards the limit on requests in flight. */
const READ_BYTES = 1024;

/**
 * Bytes that a pending write counts towards the limit on requests in flight, in addition to its own
 * size.
 */
const WRITE_BYTES = 512;

/**
 * The steps that the unary calls of all services share: admission, deadline, cancellation, the read
 * or write path, and the conversion of failures to RPC errors.
 */
export class UnaryRequests {
  readonly #dependencies: UnaryRequestsDependencies;

  constructor(dependencies: UnaryRequestsDependencies) {
    this.#dependencies = dependencies;
  }

  get state(): ZnodeStateMachine {
    return this.#dependencies.state;
  }

  get slices(): ReadPathDependencies['slices'] {
    return this.#dependencies.slices;
  }

  get owners(): Owners {
    return this.#dependencies.owners;
  }

  clientOf(context: HandlerContext): Client {
    const permit = permitOf(context);
    return { permit, owner: this.owners.of(permit, addressOf(context)) };
  }

  /** The cluster's current size limit for a znode's value. SetLimits can change it at any time. */
  get valueBytesMax(): number {
    return this.state.rules.limits.valueBytesMax;
  }

  /**
   * Returns the error that a new call gets if the server is not serving, or if the client expects
   * another cluster UUID (`history`). Returns undefined otherwise.
   */
  closedTo(history: Uint8Array): Failure | undefined {
    const { view } = this.#dependencies;
    return view.closed ?? view.otherThan(history);
  }

  /** Like `closedTo`, for a watch, which also needs a server that has a leader. */
  closedToWatch(history: Uint8Array): Failure | undefined {
    return this.closedTo(history) ?? (this.#dependencies.view.isCurrent ? undefined : noLeader(this.#dependencies));
  }

  get writeBytesMax(): number {
    return this.#dependencies.limits.writeBytesMax;
  }

  /** The id of the current leader, or 0 if none is known. */
  get leaderId(): ServerId {
    return this.#dependencies.view.leaderId;
  }

  /**
   * Replicates a write, and resolves with its response.
   *
   * @param respond - Converts the result to a response. Returns undefined for the result of another
   *   kind of write, which means that the client has reused a write id.
   * @param session - If given, the write is made on behalf of this session, after its secret is
   *   verified.
   */
  write<T>(
    context: HandlerContext,
    command: Command | Failure,
    id: ProtoWriteId | undefined,
    respond: (result: Result, header: ResponseHeader) => T | undefined,
    session?: SessionRef,
  ): Promise<T> {
    return this.call(context, id?.history, (end) => {
      if ('code' in command) return end(command);
      const writeId = id === undefined ? undefined : readWriteId(id);
      if (writeId !== undefined && 'code' in writeId) return end(writeId);
      const credentials = session === undefined ? undefined : credentialsOf(session, id?.history);
      if (credentials !== undefined && !isSession(credentials.session)) return end(NO_SESSION);
      const client = this.clientOf(context);
      const { permit, owner } = client;
      const encoded = encodeCommand(command, { writeId, session: credentials?.session });
      const operation = admitWrite(this.#dependencies, encoded, client);
      if ('code' in operation) return end(operation);
      const completion = new WriteCompletion(this.#dependencies.replicatedLimits, client, encoded, operation);
      const request = { operation, hasWriteId: writeId !== undefined, deadlineMs: this.#deadline(context) };
      const bytes = WRITE_BYTES + unaryWriteBytes(operation.byteLength, owner.table.max.requestBytes);
      return admitted(
        this.#dependencies,
        { permit, owner, bytes, awaits: credentials && awaitedBy(credentials) },
        end,
        (settle) => {
          const onReply = (reply: WriteReply): void => {
            const result = completion.finishReply(reply);
            if ('code' in result) return settle(result);
            return settle(undefined, respond(result, this.header(result.zxid)) ?? reusedWriteId(result.zxid));
          };
          const giveUp =
            credentials === undefined
              ? submitWrite(this.#dependencies, request, onReply)
              : this.#submitFor(credentials, request, { method: context.method.name, permit }, onReply);
          if (permit === undefined) return giveUp;
          return (why) => {
            if (why === 'cancelled') completion.audit('OUTCOME_UNKNOWN');
            giveUp(why);
          };
        },
      );
    });
  }

  /** Verifies the session's secret, then submits the write. */
  #submitFor(
    credentials: SessionCredentials,
    request: WriteRequest,
    call: SessionCall,
    done: (reply: WriteReply) => void,
  ): GiveUp {
    const { access } = this.#dependencies;
    let giveUp: GiveUp | undefined;
    const mayBeRetry = (): boolean => request.hasWriteId && call.permit?.check(NEEDS.writeOfEndedSession) === undefined;
    const stop = access.check(
      credentials,
      request.deadlineMs,
      (verdict) => {
        if (verdict.kind === 'refused') done({ kind: 'failure', failure: verdict.failure });
        // Submit a write with a write id even if its session has expired: it may be a retry of one
        // that was applied earlier, and only the state machine has that result. This is safe
        // without the secret, because an expired session cannot be used for anything.
        else if (verdict.kind === 'granted' || mayBeRetry()) giveUp = submitWrite(this.#dependencies, request, done);
        else done({ kind: 'failure', failure: rejected('SESSION_EXPIRED') });
      },
      call,
    );
    return (why) => (giveUp ?? stop)(why);
  }

  /**
   * Serves a heartbeat, which needs a verified session but writes nothing to the log. `act` is
   * called once the secret and the caller's right are verified. It must call `done` when it has
   * finished, and returns a function that cancels it.
   */
  withSession<T>(
    context: HandlerContext,
    { session, history }: Pick<KeepAliveRequest, 'session' | 'history'>,
    act: (
      session: Zxid,
      timeoutMs: number,
      done: (failure: Failure | undefined, reply?: (header: ResponseHeader) => T) => void,
    ) => () => void,
  ): Promise<T> {
    return this.call(context, history, (end) => {
      const { closed } = this.#dependencies.view;
      if (closed !== undefined) return end(closed);
      if (session === undefined) return end(NO_SESSION);
      const credentials = credentialsOf(session, history);
      if (!isSession(credentials.session)) return end(NO_SESSION);
      const deadlineMs = this.#deadline(context);
      const { permit, owner } = this.clientOf(context);
      return admitted<T>(
        this.#dependencies,
        { permit, owner, bytes: READ_BYTES, awaits: awaitedBy(credentials) },
        end,
        (settle) => {
          let timer: NodeJS.Timeout | undefined;
          let cancelPending: (() => void) | undefined;
          const late = (): void => {
            cancelPending?.();
            settle(rejected(this.#dependencies.quorumReachable() ? 'NO_LEADER' : 'NO_QUORUM'));
          };
          const stop = this.#dependencies.access.check(
            credentials,
            deadlineMs,
            (verdict) => {
              if (verdict.kind === 'refused') return settle(verdict.failure);
              if (verdict.kind === 'gone') return settle(rejected('SESSION_EXPIRED'));
              const refusal = permit?.checkHeartbeat(context.method.name, verdict.timeoutMs);
              if (refusal !== undefined) return settle(refusal);
              const timeoutMs = permit?.reportedTimeoutMs(verdict.timeoutMs) ?? verdict.timeoutMs;
              timer = setTimeout(late, Math.max(1, deadlineMs - performance.now()));
              cancelPending = act(credentials.session, timeoutMs, (failure, reply) => {
                clearTimeout(timer);
                settle(failure, reply?.(this.header(this.#dependencies.state.appliedZxid)));
              });
              return undefined;
            },
            { method: context.method.name, permit },
          );
          return (why) => {
            if (cancelPending === undefined) return stop(why);
            clearTimeout(timer);
            if (why === 'deadline') return late();
            return cancelPending();
          };
        },
      );
    });
  }

  /**
   * Serves a read once the requested consistency is reached. `respond` checks the permit and reads
   * the state synchronously, so nothing can change in between, or else returns a read in steps.
   *
   * @param heldBytes - The memory that `respond` holds, if it can be more than that of one path.
   */
  read<T>(
    context: HandlerContext,
    options: ReadOptions | undefined,
    respond: (header: ResponseHeader, permit: Permit | undefined) => T | Failure | ReadSteps<T | Failure>,
    invalid?: Failure,
    heldBytes = 0,
  ): Promise<T> {
    return this.call(context, options?.history, (end) => {
      if (invalid !== undefined) return end(invalid);
      const { permit, owner } = this.clientOf(context);
      const atLeast = options?.atLeastZxid ? zxidFromBigint(options.atLeastZxid) : undefined;
      return admitted(
        this.#dependencies,
        { permit, owner, bytes: READ_BYTES, heldBytes, awaits: atLeast },
        end,
        (settle) =>
          awaitRead<T | Failure>(
            this.#dependencies,
            {
              read: () => respond(this.header(this.state.appliedZxid), permit),
              owner,
              linearizable: options?.consistency !== Consistency.LOCAL,
              atLeast,
              deadlineMs: this.#deadline(context),
            },
            settle,
          ),
      );
    });
  }

  #deadline(context: HandlerContext): number {
    return deadlineOf(context.timeoutMs(), this.#dependencies.requestTimeoutMs);
  }

  /** Builds the header of a response that reflects the state at `zxid`. */
  header(zxid: Zxid): ResponseHeader {
    const { view, serverId } = this.#dependencies;
    const { id } = view.history();
    return {
      $typeName: 'zkl.v1.ResponseHeader',
      zxid: zxidToBigint(zxid),
      serverId,
      leaderId: view.leaderId,
      epoch: view.epoch,
      membersZxid: view.membersZxid,
      history: id ?? new Uint8Array(),
    };
  }

  /**
   * Runs one call: wraps the callback-based request path in a promise for Connect, and cancels the
   * request if the client disconnects or its deadline passes.
   *
   * @param history - The cluster UUID that the client expects, if it knows one.
   */
  call<T>(
    context: HandlerContext,
    history: Uint8Array | undefined,
    begin: (end: End<T>) => GiveUp | undefined,
  ): Promise<T> {
    const startedMs = performance.now();
    const { onRequestEnd, view } = this.#dependencies;
    return new Promise<T>((resolve, reject) => {
      let ended = false;
      const onAbort = (): void => {
        if (ended) return;
        const late =
          context.signal.reason instanceof ConnectError && context.signal.reason.code === Code.DeadlineExceeded;
        giveUp?.(late ? 'deadline' : 'cancelled');
        if (ended) return;
        end({ code: 'CANCELLED', outcome: ERROR_CODES.CANCELLED.outcome, retryable: false });
      };
      const end: End<T> = (failure, reply) => {
        if (ended) return undefined;
        ended = true;
        context.signal.removeEventListener('abort', onAbort);
        const failed = failure ?? (isFailure(reply) ? reply : undefined);
        this.clientOf(context).owner.counts.add(failed !== undefined, startedMs);
        onRequestEnd(context.method.name, failed?.code ?? 'OK', performance.now() - startedMs);
        if (failed !== undefined) reject(toConnectError(failed, view.leaderId));
        else resolve(reply as T);
        return undefined;
      };
      context.signal.addEventListener('abort', onAbort, { once: true });
      const refusal = view.empty ?? view.otherThan(history);
      const giveUp = refusal === undefined ? begin(end) : end(refusal);
    });
  }
}

/**
 * Distinguishes a `Failure`, which is a plain object, from a protobuf message, which has
 * `$typeName`.
 */
function isFailure(reply: unknown): reply is Failure {
  return typeof reply === 'object' && reply !== null && !('$typeName' in reply) && 'code' in reply;
}
