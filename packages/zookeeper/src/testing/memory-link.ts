import { createHash } from 'node:crypto';
import {
  appendReply,
  ByteWriter,
  CLASS_WRITE,
  Cursor,
  decodeCommand,
  encodeCommand,
  QUERY_CHILDREN,
  QUERY_EXISTS,
  type Acl,
  type AuthId,
  type Command,
  type ErrorCode,
  type RefusedReply,
  type Reply,
  type Result,
  type SessionId,
  type SingleReply,
} from '@zkl/wire';
import type { ChangeTail, OrderingBarriers, ReadSteps, ZnodeStateMachine } from '@zkl/state-machine';
import type { ConnectRequest, Link, LinkEvents, LinkQuery } from '../host-interface.ts';
import type { Runtime } from '../runtime.ts';

/** What a link needs from its `MemoryHost`. */
export interface LinkHost {
  readonly state: ZnodeStateMachine;
  readonly barriers: OrderingBarriers;
  readonly runtime: Runtime;
  readonly confirmsHeartbeats: boolean;
  /** Queues a write for the next block. Without bytes, it only waits for that block. */
  propose(bytes: Uint8Array | undefined, done: (result: Result | undefined) => void): void;
}

/** The link of one connection of a `MemoryHost`. Tests change its public fields. */
export class MemoryLink implements Link {
  readonly events: LinkEvents;
  socketAuthIds: AuthId[];
  wantsMore = true;
  isSuper = false;
  isClosed = false;
  isSliceSpent = false;
  /** Stands for the grants: false denies all access to a path. */
  isGranted: (path: string) => boolean = () => true;
  protects: (path: string) => boolean = () => true;
  authenticate: (token: string) => Promise<boolean> = () => Promise.resolve(true);
  /** Rejects a write before it reaches the log, if it returns a code. */
  refusal: (command: Command) => ErrorCode | undefined = (command) =>
    'path' in command && !this.isGranted(command.path) ? 'NO_AUTH' : undefined;
  /** The number of the last heartbeat that the connection sent. */
  heartbeats = 0;
  /** The number of writes submitted, including repeated ones. */
  submitted = 0;
  /** What is left of the server's memory budget for watches, and the size of the buffers. */
  freeBytes = Infinity;
  bufferedBytes = 0;
  readonly #host: LinkHost;
  #session: SessionId | undefined;

  constructor(host: LinkHost, address: string, events: LinkEvents) {
    this.#host = host;
    this.events = events;
    this.socketAuthIds = [{ scheme: 'ip', id: address }];
  }

  takeWatch(bytes: number): boolean {
    if (bytes > this.freeBytes) return false;
    this.freeBytes -= bytes;
    return true;
  }

  releaseWatch(bytes: number): void {
    this.freeBytes += bytes;
  }

  setBuffered(bytes: number): void {
    this.bufferedBytes = bytes;
  }

  attach({ session, secret, timeoutMs }: ConnectRequest): void {
    const host = this.#host;
    const secretHash = createHash('sha256').update(secret).digest();
    const attached = (id: SessionId, attachment: number): void => {
      this.#session = id;
      this.events.onAttached({ session: id, timeoutMs: host.state.session(id)!.timeoutMs, attachment });
    };
    const known = session && host.state.session(session);
    if (session !== undefined && (known === undefined || !secretHash.equals(known.secretHash))) {
      return this.events.onEnd(true, 'the session has expired, or the password is wrong');
    }
    const open = { kind: 'sessionOpen', timeoutMs: Math.min(timeoutMs, 120_000), secretHash } as const;
    host.propose(encodeCommand(session === undefined ? open : { kind: 'sessionAttach' }, { session }), (result) => {
      if (result?.kind === 'sessionOpened') attached(result.session, 0);
      else if (result?.kind === 'sessionAttached') attached(session!, result.attachment);
      else this.events.onEnd(false, 'the session could not be attached');
    });
  }

  submit(operations: Uint8Array): void {
    const cursor = new Cursor();
    cursor.reset(operations, 0, operations.length);
    while (cursor.at < cursor.end) {
      const start = cursor.skip(cursor.varint());
      const bytes = operations[start] === CLASS_WRITE ? operations.subarray(start + 1, cursor.at) : undefined;
      const code = bytes && this.refusal(decodeCommand(bytes)!.command);
      if (bytes !== undefined) this.submitted += 1;
      this.#host.propose(code === undefined ? bytes : undefined, (result) => {
        const zxid = this.#host.state.appliedZxid;
        this.reply(result ?? (code === undefined ? { kind: 'done', zxid } : this.#refused(code)));
      });
    }
  }

  /** Passes a reply to the connection. */
  reply(reply: Reply): void {
    const writer = new ByteWriter();
    appendReply(reply, writer);
    this.events.onReplies(writer.content());
  }

  ping(number: number): void {
    this.heartbeats = number;
    if (this.#host.confirmsHeartbeats) queueMicrotask(() => this.events.onPong(number));
  }

  beforeWrite(clientId: string, requestId: number, callback: () => void): () => void {
    return this.#host.barriers.add(clientId, requestId, callback);
  }

  read({ query, path, startAfter, pageSize = 1_000 }: LinkQuery): SingleReply {
    if (!this.isGranted(path)) return this.#refused('NO_AUTH');
    const { state } = this.#host;
    const answer =
      query === QUERY_CHILDREN
        ? state.children(path, { startAfter, limit: pageSize })
        : state[query === QUERY_EXISTS ? 'exists' : 'get'](path, true);
    return answer.kind === 'error' ? this.#refused(answer.code) : { ...answer, zxid: state.appliedZxid };
  }

  *count(path: string): ReadSteps<SingleReply> {
    if (!this.isGranted(path)) return this.#refused('NO_AUTH');
    const { state } = this.#host;
    const answer = yield* state.countInSteps(path);
    return answer.kind === 'error' ? this.#refused(answer.code) : { ...answer, zxid: state.appliedZxid };
  }

  childCount(path: string): number {
    return this.#host.state.childCount(path);
  }

  followChanges(): ChangeTail {
    return this.#host.state.followChanges();
  }

  countRequest(): void {
    // Only a server has owners.
  }

  chargeSlice(): void {
    // The connection's own `readSliceMs` is the only limit here.
  }

  awaitSlice(resume: () => void): void {
    this.#host.runtime.nextTurn(resume);
  }

  aclOf(path: string): Acl | undefined {
    return this.#host.state.aclOf(path);
  }

  ephemerals(): readonly string[] {
    return this.#host.state.ephemerals(this.#session!);
  }

  maySee(path: string): boolean {
    return this.isGranted(path);
  }

  close(): void {
    this.isClosed = true;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #refused(code: ErrorCode): RefusedReply {
    const zxid = this.#host.state.appliedZxid;
    return { kind: 'refused', zxid, code, outcome: 'rejected', retryable: false, path: undefined, leaderId: 1 };
  }
}
