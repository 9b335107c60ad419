import { once } from 'node:events';
import { connect, type TcpNetConnectOpts } from 'node:net';
import {
  type CallOptions,
  type Client,
  type ClientLogger,
  createClient,
  type NodeClientOptions,
  type Session,
} from '@zkl/client-sdk';
import { openProcessCluster } from '../local-cluster/start-process-cluster.ts';
import type { ProcessCluster } from '../local-cluster/process-cluster.ts';
import { CLUSTER_FOLDER, findClusterFolder } from '../local-cluster/state/cluster-file.ts';
import { identifyEndpoints } from '../local-cluster/members/identify-endpoints.ts';
import { type ResultMetadata, formatMetadata, jsonMetadata } from '../output/result-metadata.ts';
import type { JsonObject, Output } from '../output/output.ts';
import { CommandError, UsageError } from '../output/explain-error.ts';
import type { BackgroundJobs } from './background-jobs.ts';
import { clientAccess, type CredentialOptions } from './credentials.ts';
import type { TerminationSignals } from './termination-signals.ts';

/** A flag of the command line, and its value. */
export type Flag = readonly [name: string, value: string];

/** The options that every command takes. */
export interface Settings {
  /** Addresses of servers; undefined: those of the local cluster, or else the default server. */
  readonly endpoints?: readonly string[] | undefined;
  /** Directory of the local cluster; undefined: the nearest `.zkl`. */
  readonly folder?: string | undefined;
  /** The flags that chose the cluster and the credentials. */
  readonly clusterFlags?: readonly Flag[] | undefined;
  /** The variables that did so, as flags. They may have been set for this command only. */
  readonly variableFlags?: readonly Flag[] | undefined;
  /** Talk to this server only. */
  readonly server?: number | undefined;
  /** The deadline of each call, in ms. Default 10,000. */
  readonly timeoutMs: number;
  /** The same, if the user has chosen it, by a flag or in the connection string. */
  readonly givenTimeoutMs?: number | undefined;
  readonly access?: CredentialOptions | undefined;
  /** The chroot and the remaining options of the connection string. */
  readonly clientOptions?: Partial<NodeClientOptions> | undefined;
}

/** The shell's working directory: an absolute znode path. */
export interface WorkingDirectory {
  current: string;
  /** Where `cd -` goes; undefined before the first `cd`. */
  previous: string | undefined;
}

/** The shell's state, for commands that inspect or control the shell. */
export interface ShellControl {
  /** The command history, including that of earlier shells, oldest first. */
  readonly lines: readonly string[];
  /** Whether both input and output are a terminal. */
  readonly isInteractive: boolean;
  exit(): void;
  /** Reads the answer to a question. Undefined after Ctrl-C or Ctrl-D, and without a terminal. */
  ask(question: string): Promise<string | undefined>;
  /** The background jobs. */
  readonly jobs: BackgroundJobs;
  /** The server that the shell is pinned to, shown in the prompt; undefined: the client chooses. */
  pinned: number | undefined;
  /** The znode against which relative paths are resolved. */
  readonly directory: WorkingDirectory;
}

/** The connection to a cluster. It is opened on first use, and kept until the process exits. */
export class Connection implements AsyncDisposable {
  readonly settings: Settings;
  /** Receives the warning that the cluster has lost its data. A watch would wait in silence. */
  onClusterReplaced: (message: string) => void = () => undefined;
  /** For a connection from `toServer`: the parent connection, which owns the session. */
  readonly #owner: Connection | undefined;
  /** Connections for shell commands that pass `--server`. */
  readonly #toServers = new Map<number, Connection>();
  #client: Client | undefined;
  #session: Session | undefined;
  #directory: string | undefined;

  constructor(settings: Settings, owner?: Connection) {
    this.settings = settings;
    this.#owner = owner;
  }

  /**
   * Returns a connection that sends requests to one server only. It stays open as long as this
   * connection, because a background watch may still be using it.
   */
  toServer(server: number): Connection {
    const existing = this.#toServers.get(server);
    if (existing) return existing;
    const made = new Connection({ ...this.settings, server }, this);
    this.#toServers.set(server, made);
    return made;
  }

  /** @throws UsageError if there are no endpoints, no local cluster and no default server. */
  async client(): Promise<Client> {
    this.#client ??= await this.another();
    return this.#client;
  }

  /**
   * Creates a separate client, which the caller must close.
   *
   * @throws UsageError as `client` does.
   */
  async another(options: Pick<NodeClientOptions, 'messageBytesMax' | 'logger'> = {}): Promise<Client> {
    const { server, timeoutMs } = this.settings;
    const target = await this.#target();
    if (server !== undefined) await requireMember(target, server, timeoutMs);
    // Commands report outages themselves, on their own output.
    const logger: ClientLogger = {
      info: () => undefined,
      warn: ({ event }, message) => event === 'cluster_replaced' && (this.#owner ?? this).onClusterReplaced(message),
    };
    const client = createClient({ ...target, logger, ...options, server, timeoutMs });
    // A pinned client retries, so its calls need not wait for this.
    if (server !== undefined && this.settings.endpoints) void identifyEndpoints(client);
    return client;
  }

  /** The current or most recent session; undefined if none was ever opened. */
  get lastSession(): Session | undefined {
    return this.#owner ? this.#owner.lastSession : this.#session;
  }

  /**
   * Returns the process's session. Opens one on first use, and again after it has closed or
   * expired.
   *
   * @param timeoutMs - The session timeout to request for a new session. Default: the client's.
   */
  async session(timeoutMs?: number): Promise<Session> {
    if (this.#owner) return this.#owner.session(timeoutMs);
    const session = this.#session;
    if (session && !isOver(session)) return session;
    const client = await this.client();
    const opened = await client.session({ timeoutMs });
    // An interrupted command leaves its request pending, so two can finish in either order. The
    // first session stays, because it may already hold a lock.
    if (this.#session && !isOver(this.#session)) opened.close().catch(() => undefined);
    else this.#session = opened;
    return this.#session;
  }

  /** Closes the session, which removes its ephemeral znodes. @returns Whether one was open. */
  async closeSession(): Promise<boolean> {
    if (this.#owner) return this.#owner.closeSession();
    const session = this.#session;
    this.#session = undefined;
    if (!session || isOver(session)) return false;
    await session.close();
    return true;
  }

  /** Whether requests go to a local cluster, rather than to endpoints or the default server. */
  async isLocal(): Promise<boolean> {
    const { endpoints, folder: directory } = this.settings;
    return endpoints === undefined && (directory ?? (await findClusterFolder(process.cwd()))) !== undefined;
  }

  /** The local cluster. @throws ClusterError NO_CLUSTER, CLUSTER_FILE_INVALID. */
  async cluster(): Promise<ProcessCluster> {
    return openProcessCluster(await this.folder());
  }

  /**
   * The directory of the local cluster: `--data-dir` if given, otherwise the nearest `.zkl` in the
   * working directory or its parents, otherwise `./.zkl`.
   */
  async folder(): Promise<string> {
    this.#directory ??= this.settings.folder ?? (await findClusterFolder(process.cwd()));
    return this.#directory ?? CLUSTER_FOLDER;
  }

  /** Closes the connection, so that the next request looks up the cluster's addresses again. */
  async reset(): Promise<void> {
    if (!this.#owner) await this.closeSession();
    await Promise.all([...this.#toServers.values()].map((connection) => connection.reset()));
    const client = this.#client;
    this.#client = undefined;
    this.#directory = undefined;
    await client?.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.reset();
  }

  /** The client options for reaching the cluster: endpoints, TLS and credentials. */
  async #target(): Promise<NodeClientOptions> {
    const { endpoints, access, clientOptions } = this.settings;
    if (endpoints) return { ...clientOptions, endpoints, ...clientAccess(access) };
    const directory = this.settings.folder ?? (await findClusterFolder(process.cwd()));
    if (directory === undefined) {
      if (await isListening(DEFAULT_SERVER)) return { endpoints: [DEFAULT_ENDPOINT], ...clientAccess(access) };
      const hint =
        'Start a local cluster with `zkl cluster start`, or specify servers with --endpoints host:port,... or ZKL_ENDPOINTS.';
      throw new UsageError(
        `no servers to connect to: no endpoints were given, there is no local cluster in this directory or its parents, and nothing listens on ${DEFAULT_ENDPOINT}`,
        hint,
      );
    }
    await using cluster = await openProcessCluster(directory);
    cluster.requireOwn();
    // Fail fast. A client would keep trying to connect until its timeout.
    if (await cluster.isDown()) {
      const what = `no server of the cluster in ${cluster.folder} is running`;
      throw new CommandError(
        'CONNECTION_LOSS',
        what,
        'Start the servers with `zkl cluster start`. Their data has been kept.',
      );
    }
    return { endpoints: cluster.endpoints, ...clientAccess(access, cluster.tls) };
  }
}

/** Where `zkl-server` listens by default. */
const DEFAULT_SERVER = { host: '127.0.0.1', port: 7001 };
const DEFAULT_ENDPOINT = `${DEFAULT_SERVER.host}:${DEFAULT_SERVER.port}`;

/** Lets a command without a server fail at once, where a client would retry until its timeout. */
function isListening(address: TcpNetConnectOpts): Promise<boolean> {
  const socket = connect(address);
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/** Timeout for fetching the member list to validate `--server`. */
const MEMBERS_TIMEOUT_MS = 2_000;

/**
 * Checks that `server` is a member. A pinned client waits for its server, which is right if the
 * server is down but pointless if it does not exist.
 *
 * @throws UsageError
 */
async function requireMember(target: NodeClientOptions, server: number, timeoutMs: number): Promise<void> {
  await using client = createClient({ ...target, timeoutMs: Math.min(timeoutMs, MEMBERS_TIMEOUT_MS) });
  const known = await client.cluster.members().catch(() => undefined);
  if (!known || known.members.some(({ serverId }) => serverId === server)) return;
  const ids = known.members.map(({ serverId }) => serverId).join(', ');
  throw new UsageError(`there is no server ${server} in this cluster`, `Its servers are ${ids}.`);
}

/** Whether a session has expired or been closed. Both states are final. */
export function isOver({ state }: Session): boolean {
  return state === 'expired' || state === 'closed';
}

/** The environment in which a command runs. */
export interface Context {
  readonly connection: Connection;
  readonly output: Output;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** The request timeout, if this command line has its own `--timeout`. */
  readonly timeoutMs?: number | undefined;
  /** The process's termination signals; undefined in the shell, which handles Ctrl-C itself. */
  readonly interruptions?: TerminationSignals | undefined;
  readonly shell?: ShellControl | undefined;
}

/** The options that a command passes to every client call. */
export function callOptions({ signal, timeoutMs }: Context): CallOptions {
  return { signal, timeoutMs };
}

/** What a call resolved with, and how long it took. */
export interface Timed<T> {
  readonly result: T;
  readonly elapsedMs: number;
}

export async function timed<T>(call: () => Promise<T>): Promise<Timed<T>> {
  const start = performance.now();
  const result = await call();
  return { result, elapsedMs: performance.now() - start };
}

/** Prints a command's result: `lines`, followed by a line with the zxid, leader and latency. */
export async function answer(
  context: Context,
  facts: ResultMetadata,
  object: JsonObject,
  lines: () => readonly string[],
): Promise<void> {
  const { output } = context;
  const all = await complete(context, facts);
  output.answer({ ...object, ...jsonMetadata(all) }, () => [...lines(), formatMetadata(all, output.style)].join('\n'));
}

/** How long printing a finished result may be delayed to look up the leader. */
const LEADER_TIMEOUT_MS = 1_000;

/**
 * Fills in the leader and the responding server if the result lacks them. The leader is requested
 * from the cluster, and the responding server is known if the client is pinned.
 */
async function complete({ connection, shell, signal }: Context, facts: ResultMetadata): Promise<ResultMetadata> {
  const server = facts.server ?? (shell ? shell.pinned : connection.settings.server);
  if (facts.leader !== undefined) return { ...facts, server };
  try {
    const client = await connection.client();
    const { leaderId } = await client.cluster.members({ signal, timeoutMs: LEADER_TIMEOUT_MS });
    return { ...facts, server, leader: leaderId };
  } catch {
    return { ...facts, server };
  }
}
