import { create as createMessage, type MessageInitShape } from '@bufbuild/protobuf';
import { Code, ConnectError, type ConnectRouter, type ServiceImpl } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { resetConnection } from '@zkl/dev-tools/reset-connection';
import {
  AttachResponseSchema,
  BackupService,
  ClusterService,
  ErrorDetailSchema,
  Outcome,
  ResponseHeaderSchema,
  Role,
  SessionService,
  type AttachHello,
  type AttachResponse,
  type ErrorDetail,
  type ExchangeRequest,
} from '@zkl/protocol';
import {
  appendReply,
  ByteWriter,
  CLASS_READ,
  CLASS_WRITE,
  decodeCommand,
  ERROR_CODES,
  OperationReader,
  QUERY_CHILDREN,
  QUERY_EXISTS,
  QUERY_GET,
  QUERY_REGISTER,
  type DecodedCommand,
  type ErrorCode,
  type Reply,
  type WriteId,
  type Zxid,
} from '@zkl/wire';
import { createServer as createHttp1Server } from 'node:http';
import { createServer } from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';
import { toBigint } from '../base/zxid.ts';
import { TestTree } from './test-tree.ts';

const NONE: Uint8Array = new Uint8Array(0);

/** A member list: its zxid, and the address of each member by id. */
export interface TestMemberList {
  readonly zxid: bigint;
  readonly members: Readonly<Record<number, string>>;
}

/** What a read asked for. */
export interface TestRead {
  readonly linearizable: boolean;
  readonly atLeast: bigint;
}

const COMMAND_NAMES: Readonly<Partial<Record<DecodedCommand['command']['kind'], string>>> = {
  registerWrite: 'write',
  registerGuess: 'guess',
};
const QUERY_NAMES: Readonly<Record<number, string>> = {
  [QUERY_GET]: 'get',
  [QUERY_EXISTS]: 'exists',
  [QUERY_CHILDREN]: 'listChildren',
  [QUERY_REGISTER]: 'read',
};

/**
 * What a test makes of an operation, or of a question about the cluster: `before` runs before it is
 * looked at, `after` once it is applied and before its reply.
 */
export interface Faults {
  before?: ((method: string) => Promise<void> | void) | undefined;
  after?: ((method: string) => Promise<void> | void) | undefined;
  /** Runs between the last reply of an `Exchange` request and its end. */
  beforeEnd?: () => Promise<void> | void;
}

/** A zkl error as the server sends it. */
export function refusal(
  code: string,
  init: Omit<MessageInitShape<typeof ErrorDetailSchema>, 'code' | '$typeName'> = {},
  connectCode = Code.Unavailable,
): ConnectError {
  const value = { code, outcome: Outcome.REJECTED, ...init };
  return new ConnectError(`${code}: from the test`, connectCode, undefined, [{ desc: ErrorDetailSchema, value }]);
}

/**
 * Servers that speak the protocol over real sockets and share one state in memory: enough of a
 * cluster to try a client on, with faults that a real one shows only by luck. Applies a numbered
 * write once, and counts how often each was seen.
 */
export class TestCluster {
  readonly tree = new TestTree();
  readonly servers: TestServer[] = [];
  /** Every write id as it came, in order. */
  readonly writeIds: WriteId[] = [];
  /** The options of every read as it came, in order. */
  readonly reads: TestRead[] = [];
  /** Every hello as it came, in order. */
  readonly hellos: AttachHello[] = [];
  /** Of each client its first answers, by the numbers of its writes. */
  readonly #replies = new Map<string, Map<number, Reply>>();
  leaderId = 1;
  epoch = 1;
  counter = 0;
  /** The member list of all servers, once it has changed. Default: all servers, with zxid 0. */
  list: TestMemberList | undefined;
  /** The cluster UUID. Empty for data that has none yet. */
  history: Uint8Array = NONE;
  parentHistory: Uint8Array = NONE;

  /** True: HTTP/1.1, which `fetch` of Node.js speaks. Else clear-text HTTP/2. */
  readonly http1: boolean;

  constructor(http1: boolean) {
    this.http1 = http1;
  }

  static async start(size: number, { http1 = false } = {}): Promise<TestCluster> {
    const cluster = new TestCluster(http1);
    for (let id = 1; id <= size; id += 1) {
      const server = new TestServer(cluster, id);
      await server.start();
      cluster.servers.push(server);
    }
    return cluster;
  }

  get endpoints(): string[] {
    return this.servers.map((server) => server.address);
  }

  get zxid(): bigint {
    return toBigint(this.place);
  }

  /** Of the last write. */
  get place(): Zxid {
    return { epoch: this.epoch, counter: this.counter };
  }

  server(id: number): TestServer {
    return this.servers[id - 1]!;
  }

  /**
   * Does a write once for its number, and none before the one that has the number before; gives its
   * first answer again after that.
   */
  apply({ command, writeId }: DecodedCommand): Reply {
    if (writeId === undefined) throw new Error('A write without a number');
    this.writeIds.push(writeId);
    const { clientId, requestId, answeredThrough } = writeId;
    const replies = this.#replies.get(clientId) ?? new Map<number, Reply>();
    this.#replies.set(clientId, replies);
    if (requestId <= answeredThrough) throw refusal('STALE_REQUEST', {}, Code.FailedPrecondition);
    if (requestId > replies.size + 1) throw refusal('OUT_OF_ORDER', { retryable: true }, Code.FailedPrecondition);
    let reply = replies.get(requestId);
    if (reply === undefined) {
      this.counter += 1;
      reply = this.tree.execute(command, this.place, this.leaderId);
      replies.set(requestId, reply);
    }
    return reply;
  }

  /** Why who knows these data is not served, if it is not. */
  refuseOther(history = NONE): ErrorDetail | undefined {
    const isOther =
      history.byteLength > 0 && this.history.byteLength > 0 && Buffer.compare(history, this.history) !== 0;
    if (!isOther) return undefined;
    const outcome = Outcome.REJECTED;
    return createMessage(ErrorDetailSchema, { code: 'OTHER_HISTORY', outcome, retryable: true, history: this.history });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }
}

export class TestServer {
  readonly id: number;
  readonly faults: Faults = {};
  readonly #cluster: TestCluster;
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;
  #port = 0;
  requests = 0;
  /** A member list that differs from the cluster's. */
  list: TestMemberList | undefined;
  /** A test of backups must set this. */
  backups: ServiceImpl<typeof BackupService> | undefined;

  constructor(cluster: TestCluster, id: number) {
    this.#cluster = cluster;
    this.id = id;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  get connections(): number {
    return this.#sockets.size;
  }

  async start(): Promise<void> {
    const listener = connectNodeAdapter({ routes: (router) => this.#routes(router) });
    const server = this.#cluster.http1 ? createHttp1Server(listener) : createServer(listener);
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    server.on('sessionError', () => undefined);
    await new Promise<void>((resolve) => server.listen(this.#port, '127.0.0.1', resolve));
    this.#port = (server.address() as AddressInfo).port;
    this.#server = server;
  }

  /** As a killed process: the port is closed and connections are reset. */
  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined) return;
    const closed = new Promise((resolve) => server.close(resolve));
    this.cutConnections();
    await closed;
  }

  cutConnections(): void {
    for (const socket of this.#sockets) resetConnection(socket);
  }

  #header() {
    const { zxid, leaderId, epoch, history } = this.#cluster;
    return createMessage(ResponseHeaderSchema, {
      zxid,
      serverId: this.id,
      leaderId,
      epoch,
      history,
      membersZxid: this.#list.zxid,
    });
  }

  get #list(): TestMemberList {
    const { list, servers } = this.#cluster;
    return (
      this.list ?? list ?? { zxid: 0n, members: Object.fromEntries(servers.map(({ id, address }) => [id, address])) }
    );
  }

  async #serve<T>(method: string, body: () => T): Promise<T> {
    this.requests += 1;
    await this.faults.before?.(method);
    const result = body();
    await this.faults.after?.(method);
    return result;
  }

  /**
   * Answers all operations of a request at once, as far as they do not wait for each other, and
   * tells the replies in order.
   */
  async *#exchange({ hello, operations }: ExchangeRequest): AsyncGenerator<AttachResponse> {
    if (hello !== undefined) this.#cluster.hellos.push(hello);
    const goodbye = this.#cluster.refuseOther(hello?.history);
    if (goodbye !== undefined) {
      yield createMessage(AttachResponseSchema, { goodbye });
      return;
    }
    const welcome = { layout: 1, header: this.#header(), valueBytesMax: 1_048_576, writeBytesMax: 1_500_000 };
    yield createMessage(AttachResponseSchema, { welcome });
    const reader = new OperationReader();
    reader.reset(operations);
    const replies: Promise<Reply>[] = [];
    for (let before: Promise<unknown> = Promise.resolve(); reader.next();) {
      const { promise, resolve } = Promise.withResolvers<void>();
      replies.push(this.#operate(reader, before, resolve));
      before = promise;
    }
    for (const reply of replies) {
      const writer = new ByteWriter();
      appendReply(await reply, writer);
      yield createMessage(AttachResponseSchema, { replies: writer.content() });
    }
    await this.faults.beforeEnd?.();
  }

  /** @param before - The operation before it has been done. @param onDone - This one has. */
  async #operate(reader: OperationReader, before: Promise<unknown>, onDone: () => void): Promise<Reply> {
    const [method, operate] = this.#operation(reader);
    let reply: Reply;
    this.requests += 1;
    try {
      await this.faults.before?.(method);
      await before;
      reply = operate();
    } catch (error) {
      reply = refusedReply(error, this.#cluster.place);
    } finally {
      onDone();
    }
    await this.faults.after?.(method);
    return reply;
  }

  /** What the reader has come to, and how it is done. */
  #operation(reader: OperationReader): readonly [string, () => Reply] {
    const cluster = this.#cluster;
    const { bytes, bodyStart, bodyEnd, operationClass, linearizable } = reader;
    if (operationClass === CLASS_WRITE) {
      const decoded = decodeCommand(bytes, bodyStart, bodyEnd - bodyStart)!;
      const { kind } = decoded.command;
      return [COMMAND_NAMES[kind] ?? kind, () => cluster.apply(decoded)];
    }
    if (operationClass !== CLASS_READ) return ['sync', () => ({ kind: 'done', zxid: cluster.place })];
    const atLeast = toBigint({ epoch: reader.atLeastEpoch, counter: reader.atLeastCounter });
    // The reader goes on before it is done.
    const { query, path, startAfter, pageSize, flags } = reader;
    return [
      QUERY_NAMES[query] ?? 'unknown',
      () => {
        cluster.reads.push({ linearizable, atLeast });
        return cluster.tree.answer({ query, path, startAfter, pageSize, flags }, cluster.place);
      },
    ];
  }

  #routes(router: ConnectRouter): void {
    const cluster = this.#cluster;
    router.service(SessionService, { exchange: (request) => this.#exchange(request) });
    router.service(BackupService, {
      backup: (request, context) => this.backups!.backup(request, context),
      readLog: (request, context) => this.backups!.readLog(request, context),
    });
    router.service(ClusterService, {
      status: () =>
        this.#serve('status', () => ({
          clusterId: 'test',
          serverId: this.id,
          leaderId: cluster.leaderId,
          epoch: cluster.epoch,
          role: cluster.leaderId === this.id ? Role.LEADING : Role.FOLLOWING,
          serving: true,
        })),
      removeMembers: () => this.#serve('removeMembers', () => ({ header: this.#header() })),
      transferLeadership: () => this.#serve('transferLeadership', () => ({ header: this.#header(), leaderId: 2 })),
      listMembers: () =>
        this.#serve('listMembers', () => ({
          clusterId: 'test',
          members: Object.entries(this.#list.members).map(([id, address]) => ({ serverId: Number(id), address })),
          membersZxid: this.#list.zxid,
          leaderId: cluster.leaderId,
          epoch: cluster.epoch,
          serverId: this.id,
          history: cluster.history,
          parentHistory: cluster.parentHistory,
        })),
    });
  }
}

/** A refusal that a test throws, as the reply to an operation. */
function refusedReply(error: unknown, zxid: Zxid): Reply {
  const [detail] = ConnectError.from(error).findDetails(ErrorDetailSchema);
  if (detail === undefined) throw error;
  const code = detail.code as ErrorCode;
  const outcome = detail.outcome === Outcome.REJECTED ? 'rejected' : 'unknown';
  const { retryable, leaderId } = detail;
  if (!(code in ERROR_CODES)) throw new Error(`There is no code ${code}`);
  return { kind: 'refused', zxid, code, outcome, retryable, path: detail.path || undefined, leaderId };
}
