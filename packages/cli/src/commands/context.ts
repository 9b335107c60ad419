import { type CallOptions, type Client, createClient, type NodeClientOptions, type Session } from '@zkl/client-sdk';
import { openProcessCluster } from '../cluster/start-process-cluster.js';
import type { ProcessCluster } from '../cluster/process-cluster.js';
import { CLUSTER_FOLDER, findClusterFolder } from '../cluster/cluster-file.js';
import { type Facts, formatFacts, jsonFacts } from '../output/facts.js';
import type { JsonObject, Output } from '../output/output.js';
import { CommandError, UsageError } from '../output/explain-error.js';
import type { Jobs } from '../shell/jobs.js';
import { clientAccess, type Access } from './access.js';
import type { Interruptions } from './interruptions.js';

/** The options that every command takes. */
export interface Settings {
  /** Addresses of servers; undefined: those of the local cluster. */
  readonly endpoints?: readonly string[] | undefined;
  /** The folder of the local cluster; undefined: the nearest. */
  readonly folder?: string | undefined;
  /** Talk to this server only. */
  readonly server?: number | undefined;
  /** The deadline of each call, in ms. Default 10,000. */
  readonly timeoutMs: number;
  readonly access?: Access | undefined;
}

/** What the shell lends to the commands that speak of the shell. */
export interface ShellControl {
  /** Lines of earlier shells and this one, oldest first. */
  readonly lines: readonly string[];
  /** Both ends are a terminal. */
  readonly isInteractive: boolean;
  exit(): void;
  /** What goes on behind the prompt. */
  readonly jobs: Jobs;
  /** The server that the shell talks to, for its prompt; undefined: whichever serves best. */
  pinned: number | undefined;
}

/** The connection to a cluster: made when it is first needed, kept for as long as the program runs. */
export class Connection implements AsyncDisposable {
  readonly settings: Settings;
  /** The connection that has the session. */
  readonly #owner: Connection | undefined;
  /** For lines that name a server of their own. */
  readonly #toServers = new Map<number, Connection>();
  #client: Client | undefined;
  #session: Session | undefined;
  #folder: string | undefined;

  constructor(settings: Settings, owner?: Connection) {
    this.settings = settings;
    this.#owner = owner;
  }

  /** The same, but that reads and writes go to one server only. It lasts as long as this one, for a watch may go on with it. */
  toServer(server: number): Connection {
    const existing = this.#toServers.get(server);
    if (existing) return existing;
    const made = new Connection({ ...this.settings, server }, this);
    this.#toServers.set(server, made);
    return made;
  }

  /** @throws UsageError when nothing tells where the servers are. */
  async client(): Promise<Client> {
    this.#client ??= await this.another();
    return this.#client;
  }

  /** A client of its own, with its own connection; whoever asked for it closes it. @throws UsageError as `client` does. */
  async another(options: Pick<NodeClientOptions, 'messageBytesMax'> = {}): Promise<Client> {
    const { server, timeoutMs } = this.settings;
    const target = await this.#target();
    if (server !== undefined) await requireMember(target, server, timeoutMs);
    return createClient({ ...target, ...options, server, timeoutMs });
  }

  /** The session that is open, or was; undefined when none ever was. */
  get lastSession(): Session | undefined {
    return this.#owner ? this.#owner.lastSession : this.#session;
  }

  /**
   * The session of this program: opened when it is first needed, and again when it is over.
   *
   * @param timeoutMs - Asked for when one is opened. Default: the client's.
   */
  async session(timeoutMs?: number): Promise<Session> {
    if (this.#owner) return this.#owner.session(timeoutMs);
    const session = this.#session;
    if (session && !isOver(session)) return session;
    const client = await this.client();
    this.#session = await client.session({ timeoutMs });
    return this.#session;
  }

  /** Ends the session, and with it what it owns. @returns Whether one was open. */
  async closeSession(): Promise<boolean> {
    if (this.#owner) return this.#owner.closeSession();
    const session = this.#session;
    this.#session = undefined;
    if (!session || isOver(session)) return false;
    await session.close();
    return true;
  }

  /** The local cluster. @throws ClusterError NO_CLUSTER, CLUSTER_FILE_INVALID. */
  async cluster(): Promise<ProcessCluster> {
    return openProcessCluster(await this.folder());
  }

  /** The folder of the local cluster: the one that was named, else the nearest above the working directory, else `.zkl` in it. */
  async folder(): Promise<string> {
    this.#folder ??= this.settings.folder ?? (await findClusterFolder(process.cwd()));
    return this.#folder ?? CLUSTER_FOLDER;
  }

  /** The next call connects anew: the cluster's addresses may have changed. */
  async reset(): Promise<void> {
    if (!this.#owner) await this.closeSession();
    await Promise.all([...this.#toServers.values()].map((connection) => connection.reset()));
    const client = this.#client;
    this.#client = undefined;
    this.#folder = undefined;
    await client?.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.reset();
  }

  /** Where the servers are, and how they are reached. */
  async #target(): Promise<NodeClientOptions> {
    const { endpoints, access } = this.settings;
    if (endpoints) return { endpoints, ...clientAccess(access) };
    const folder = this.settings.folder ?? (await findClusterFolder(process.cwd()));
    if (folder === undefined) {
      const hint =
        'Start a local cluster with `zkl cluster start`, or specify servers with --endpoints host:port,... or ZKL_ENDPOINTS.';
      throw new UsageError(
        'no servers to connect to: no endpoints were given, and there is no local cluster in this directory or its parents',
        hint,
      );
    }
    await using cluster = await openProcessCluster(folder);
    cluster.requireOwn();
    // A client would look for them until its deadline.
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

/** How long the members are asked for before a server that may not exist is waited for. */
const MEMBERS_TIMEOUT_MS = 2_000;

/** A client waits for its server, which may be down. For one that is no member it would wait in vain. @throws UsageError */
async function requireMember(target: NodeClientOptions, server: number, timeoutMs: number): Promise<void> {
  await using client = createClient({ ...target, timeoutMs: Math.min(timeoutMs, MEMBERS_TIMEOUT_MS) });
  const known = await client.cluster.members().catch(() => undefined);
  if (!known || known.members.some(({ serverId }) => serverId === server)) return;
  const ids = known.members.map(({ serverId }) => serverId).join(', ');
  throw new UsageError(`there is no server ${server} in this cluster`, `Its servers are ${ids}.`);
}

/** Whether a session has ended, for good. */
export function isOver({ state }: Session): boolean {
  return state === 'expired' || state === 'closed';
}

/** What a command works with. */
export interface Context {
  readonly connection: Connection;
  readonly output: Output;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
  /** The deadline of each call, where the line names one of its own. */
  readonly timeoutMs?: number | undefined;
  /** What asks the program to end; undefined in a shell, which hears of Ctrl-C by itself. */
  readonly interruptions?: Interruptions | undefined;
  readonly shell?: ShellControl | undefined;
}

/** What every call of a command is told. */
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

/** Writes an answer with its facts: a headline, further lines, and the line of facts below. */
export async function answer(
  context: Context,
  facts: Facts,
  object: JsonObject,
  lines: () => readonly string[],
): Promise<void> {
  const { output } = context;
  const all = await complete(context, facts);
  output.answer({ ...object, ...jsonFacts(all) }, () => [...lines(), formatFacts(all, output.style)].join('\n'));
}

/** How long an answer that is there already waits for what goes with it. */
const LEADER_TIMEOUT_MS = 1_000;

/** Not every result tells who leads and who answered: the leader is asked for then, and a client that is pinned knows who answers. */
async function complete({ connection, shell, signal }: Context, facts: Facts): Promise<Facts> {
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
