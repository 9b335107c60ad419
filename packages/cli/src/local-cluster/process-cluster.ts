import { existsSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, type Client } from '@zkl/client-sdk';
import { CLUSTER_FILE, type ClusterFileMember } from './state/cluster-file.ts';
import { type ClusterState, type Origin, runningMembers } from './state/cluster-state.ts';
import { clientTlsOf, TLS_DIRECTORY, tlsFilesOf, type ClusterTls } from './config/cluster-tls.ts';
import { ClusterError } from './errors.ts';
import { describeExit, describeWait } from './startup-errors.ts';
import { removeGitIgnore } from './state/git-ignore.ts';
import { readMemberStatus, type MemberStatus } from './members/member-status.ts';
import {
  addressOf,
  serverArgs,
  serverEnvironment,
  toMember,
  type ClusterMember,
} from './members/cluster-member-args.ts';
import { SECRET_FILES, secretArgs } from './config/peer-secret.ts';
import { isPortFree } from './free-ports.ts';
import type { ProcessEnd } from './process/exit-status.ts';
import { isRunning, signalProcess } from './process/process-identity.ts';
import { resizeCluster, type Resized, type ResizeOptions } from './resize.ts';
import { endProcess, endOf, nextLogStart, spawnServer, waitUntilGone, type SpawnedServer } from './server-process.ts';
import { isUnmetInTime, waitUntil, type WaitingOptions } from './wait-until.ts';

/** Short, so that a server that hangs does not delay the loops that poll all servers. */
const STATUS_TIMEOUT_MS = 1_000;
/** How long a server may take to shut down before it is killed. */
const STOP_GRACE_MS = 10_000;

/** Options of {@link ProcessCluster.stop}. */
export interface StopOptions {
  /** The servers to stop. Default: all. */
  readonly ids?: readonly number[] | undefined;
  /** Kill the processes immediately (SIGKILL), without a leadership handover. Default: false. */
  readonly force?: boolean | undefined;
}

/**
 * Extra `zkl-server` flags: one list for all servers, or a function called at each server's start.
 */
export type ServerArgs = readonly string[] | ((member: ClusterMember) => readonly string[]);

interface Started {
  readonly spawned: SpawnedServer;
  /** Size of the log file at the start. Earlier content belongs to previous runs. */
  readonly logStart: number;
}

/**
 * A cluster of real server processes on this machine. The servers outlive this object and this
 * process, and any other process can open the cluster by its directory. It is safe to use from
 * several processes at the same time.
 *
 * Disposing of the object kills the servers if it came from {@link startProcessCluster}, and leaves
 * them running if it came from {@link openProcessCluster}.
 */
export class ProcessCluster implements AsyncDisposable {
  readonly #state: ClusterState;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #serverArgs: ServerArgs;
  readonly #program: string | undefined;
  readonly #owned: boolean;
  readonly #started = new Map<number, Started>();
  #client: Client | undefined;

  /** @internal */
  constructor(
    state: ClusterState,
    options: {
      readonly owned: boolean;
      readonly environment?: Readonly<Record<string, string>> | undefined;
      readonly serverArgs?: ServerArgs | undefined;
      readonly serverProgram?: string | undefined;
    },
  ) {
    this.#state = state;
    this.#owned = options.owned;
    this.#environment = serverEnvironment(options.environment);
    this.#serverArgs = options.serverArgs ?? [];
    this.#program = options.serverProgram;
  }

  /** Absolute. */
  get folder(): string {
    return this.#state.folder;
  }

  /**
   * The original cluster if this directory is a copy, otherwise undefined. `pids` are the
   * original's running servers, which a copy never controls. The copy's own servers must first be
   * started together, with {@link startProcessCluster}.
   */
  get origin(): Origin | undefined {
    return this.#state.origin;
  }

  /**
   * @throws ClusterError CLUSTER_COPIED if this directory is a copy, whose addresses still point to
   *   the original's servers.
   */
  requireOwn(): void {
    this.#state.requireOwn();
  }

  /**
   * Whether the cluster is certainly down: no recorded process is running, and nothing else (such
   * as a manually started server) is listening on its ports.
   */
  async isDown(): Promise<boolean> {
    const file = await this.#state.refresh();
    if ((await runningMembers(file)).length > 0) return false;
    const free = await Promise.all(file.members.map(({ host, port }) => isPortFree(host, port)));
    return free.every(Boolean);
  }

  get clusterId(): string {
    return this.#state.file.clusterId;
  }

  get isResized(): boolean {
    return this.#state.file.isResized === true;
  }

  /** The servers, sorted by id, with their process ids as of the last read of the cluster file. */
  get members(): readonly ClusterMember[] {
    return this.#state.file.members.map((member) => toMember(this.folder, member));
  }

  /** @throws ClusterError UNKNOWN_SERVER. */
  member(id: number): ClusterMember {
    return toMember(this.folder, this.#state.member(id));
  }

  /** The addresses of all the servers, for `createClient({ endpoints })`. */
  get endpoints(): readonly string[] {
    return this.#state.file.members.map(addressOf);
  }

  /** For `createClient({ tls })`, as the caller `ops`; undefined if the cluster has no TLS. */
  get tls(): ClusterTls | undefined {
    return clientTlsOf(this.folder, this.#state.file);
  }

  /** For `createClient`. With TLS it includes the CA file, but no credentials. */
  get connectionString(): string {
    const servers = this.endpoints.join(',');
    if (this.tls === undefined) return `zkl://${servers}`;
    return `zkls://${servers}/?caFile=${encodeURIComponent(this.tls.caFile).replaceAll('%2F', '/')}`;
  }

  /** The connection string for ZooKeeper clients; undefined without the option `zookeeper`. */
  get zookeeperConnectString(): string | undefined {
    return this.#state.file.zookeeper && this.endpoints.join(',');
  }

  /** The configuration file that every server is started with, absolute. */
  get configFile(): string | undefined {
    return this.#state.file.configFile ?? undefined;
  }

  /**
   * Starts these servers (default: all that are not running), without waiting until they serve.
   *
   * @throws ClusterError SERVER_RUNNING if a listed server is already running, UNKNOWN_SERVER,
   *   CLUSTER_COPIED.
   */
  async spawn(ids?: readonly number[]): Promise<void> {
    await this.#state.update(async (file) => {
      this.#state.requireOwn();
      const running = new Set((await runningMembers(file)).map(({ id }) => id));
      const wanted = (ids ?? file.members.map(({ id }) => id).filter((id) => !running.has(id))).map((id) =>
        this.#state.member(id),
      );
      for (const { id, process } of wanted) {
        if (running.has(id)) {
          const pid = process?.pid ?? 0;
          throw new ClusterError(
            'SERVER_RUNNING',
            `server ${id} is already running (pid ${pid})`,
            `Stop it first: zkl cluster kill ${id}`,
          );
        }
      }
      const isNew = !file.members.some(({ dataFolder }) => existsSync(join(this.folder, dataFolder)));
      return Promise.all(wanted.map((member) => this.#spawnMember(member, isNew)));
    });
  }

  /**
   * Waits until these servers (default: all) are serving.
   *
   * @throws ClusterError SERVER_EXITED, PORT_IN_USE, DEADLINE_EXCEEDED.
   */
  async serving(ids?: readonly number[], options: WaitingOptions = {}): Promise<MemberStatus[]> {
    const wanted = ids ?? this.members.map(({ id }) => id);
    // Look the members up on every poll, because another process may restart them meanwhile.
    const ask = (): Promise<MemberStatus[]> => Promise.all(wanted.map((id) => this.#statusOf(this.#state.member(id))));
    const look = async (): Promise<MemberStatus[] | undefined> => {
      for (const id of wanted) await this.checkAlive(id);
      const statuses = await ask();
      return statuses.every(({ status }) => status?.serving) ? statuses : undefined;
    };
    const timeoutMs = options.timeoutMs ?? 30_000;
    try {
      return await waitUntil(look, {
        what: 'the servers to start serving',
        timeoutMs,
        intervalMs: 50,
        signal: options.signal,
      });
    } catch (error) {
      if (!isUnmetInTime(error)) throw error;
      throw await describeWait(await ask(), this.members, timeoutMs);
    }
  }

  /**
   * Sends a signal to a server's process (default: SIGKILL). For a terminating signal (SIGKILL,
   * SIGTERM, SIGINT, SIGQUIT) it resolves once the process has exited, and for others (SIGSTOP,
   * SIGCONT) immediately.
   *
   * @throws ClusterError SERVER_NOT_RUNNING, UNKNOWN_SERVER.
   */
  async kill(id: number, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    await this.#state.refresh();
    const { process } = this.#state.member(id);
    if (!process || !(await signalProcess(process, signal))) {
      const hint = `Start it with \`zkl cluster restart ${id}\`; \`zkl cluster status\` shows which servers are running.`;
      throw new ClusterError('SERVER_NOT_RUNNING', `server ${id} is not running`, hint);
    }
    if (['SIGKILL', 'SIGTERM', 'SIGINT', 'SIGQUIT'].includes(signal)) {
      await waitUntilGone(process, `server ${id}`, 30_000);
      await this.#forget([id]);
    }
  }

  /**
   * Restarts a server with its existing data, stopping it gracefully first if it is running.
   * Resolves when it is serving, which implies that it has synchronized with the leader.
   */
  async restart(id: number, options: WaitingOptions = {}): Promise<MemberStatus> {
    await this.#state.refresh();
    const { process } = this.#state.member(id);
    if (process && (await isRunning(process))) await endProcess(process, `server ${id}`, STOP_GRACE_MS);
    await this.spawn([id]);
    const [status] = await this.serving([id], options);
    return status as MemberStatus;
  }

  /**
   * Adds servers, or removes those with the highest ids and deletes their data, while the cluster
   * serves. Starts servers that are down, and resolves when all serve and promotions are done. It
   * can be repeated after a failure, with any size.
   *
   * @throws ClusterError, or ZklError if the cluster refuses a removal.
   */
  resize(size: number, options: ResizeOptions = {}): Promise<Resized> {
    return resizeCluster(this, this.#state, size, options);
  }

  /**
   * The status of all servers, queried in parallel and sorted by id. A server that is down does not
   * cause an error.
   *
   * @param options.timeoutMs - How long to wait for a running server. Default: 1,000.
   */
  async status(options: { readonly timeoutMs?: number | undefined } = {}): Promise<MemberStatus[]> {
    const { members } = await this.#state.refresh();
    return Promise.all(members.map((member) => this.#statusOf(member, options.timeoutMs)));
  }

  /**
   * Waits for a serving leader and returns it. If two servers claim to lead during a failover, the
   * one with the higher epoch is returned.
   *
   * @param options.except - A server to ignore, such as a leader that was just killed.
   * @throws ClusterError NO_LEADER after `timeoutMs` (default 30,000).
   */
  async leader(options: WaitingOptions & { readonly except?: number | undefined } = {}): Promise<ClusterMember> {
    const look = async (): Promise<ClusterMember | undefined> => {
      const leading = (await this.status()).filter(
        ({ id, status }) => status?.role === 'leading' && status.serving && id !== options.except,
      );
      leading.sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0));
      const id = leading[0]?.id;
      return this.members.find((member) => member.id === id);
    };
    try {
      return await waitUntil(look, {
        what: 'a leader',
        timeoutMs: options.timeoutMs ?? 30_000,
        signal: options.signal,
      });
    } catch (error) {
      if (!isUnmetInTime(error)) throw error;
      const hint =
        'A leader needs a majority of the servers. Check `zkl cluster status`, and start those that are down with `zkl cluster restart <id>`.';
      throw new ClusterError('NO_LEADER', 'the cluster has no leader', hint, { cause: error });
    }
  }

  /**
   * Stops the running servers in parallel, and keeps their data. Resolves with their ids once the
   * processes have exited.
   */
  async stop(options: StopOptions = {}): Promise<readonly number[]> {
    const all = await runningMembers(await this.#state.refresh());
    const running = all.filter(({ id }) => options.ids?.includes(id) ?? true);
    const graceMs = options.force ? 0 : STOP_GRACE_MS;
    await Promise.all(
      running.map(async ({ id, process }) => {
        if (process) await endProcess(process, `server ${id}`, graceMs);
      }),
    );
    await this.#forget(options.ids ?? this.#state.file.members.map(({ id }) => id));
    return running.map(({ id }) => id);
  }

  /**
   * Stops all servers, and removes their data, logs and certificates and the cluster file. Also
   * removes the cluster directory if it is then empty.
   */
  async destroy(): Promise<void> {
    await this.stop({ force: true });
    const files = this.members.flatMap(({ dataFolder, logFile }) => [dataFolder, logFile, `${logFile}.1`]);
    files.push(...tlsFilesOf(this.folder, this.#state.file), ...SECRET_FILES.map((file) => join(this.folder, file)));
    await Promise.all(
      [...files, join(this.folder, CLUSTER_FILE)].map((path) => rm(path, { recursive: true, force: true })),
    );
    for (const directory of [join(this.folder, TLS_DIRECTORY), this.folder]) {
      await removeGitIgnore(directory);
      await rmdir(directory).catch(() => undefined);
    }
    await this.close();
  }

  /** Closes this object's client. The servers keep running. */
  async close(): Promise<void> {
    const client = this.#client;
    this.#client = undefined;
    await client?.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      if (this.#owned) await this.stop({ force: true });
    } finally {
      await this.close();
    }
  }

  /**
   * @throws ClusterError SERVER_EXITED or PORT_IN_USE, with the reason, if the server has exited.
   */
  async checkAlive(id: number): Promise<void> {
    await this.#state.refresh();
    const { process, logFile } = this.#state.member(id);
    if (process && (await isRunning(process))) return;
    const started = this.#started.get(id);
    const end = await endOf(started?.spawned);
    throw await describeExit(id, end, join(this.folder, logFile), started?.logStart ?? 0);
  }

  /**
   * The exit code or signal of a server that this object started; undefined while it is running.
   */
  async end(id: number): Promise<ProcessEnd | undefined> {
    await this.#state.refresh();
    const { process } = this.#state.member(id);
    if (process && (await isRunning(process))) return undefined;
    return endOf(this.#started.get(id)?.spawned);
  }

  async #spawnMember(member: ClusterFileMember, isNew: boolean): Promise<ClusterFileMember> {
    const logFile = join(this.folder, member.logFile);
    const logStart = await nextLogStart(logFile);
    const more = typeof this.#serverArgs === 'function' ? this.#serverArgs(this.member(member.id)) : this.#serverArgs;
    const secret = secretArgs(this.folder, this.#state.file, [...more, ...Object.keys(this.#environment)]);
    const args = [...serverArgs(this.folder, this.#state.file, member, isNew), ...secret, ...more];
    const spawned = await spawnServer({ args, environment: this.#environment, logFile, program: this.#program });
    this.#started.set(member.id, { spawned, logStart });
    return { ...member, process: { ...spawned.identity } };
  }

  /**
   * Marks these servers as stopped in the cluster file, unless another process has restarted them
   * in the meantime.
   */
  async #forget(ids: readonly number[]): Promise<void> {
    await this.#state.update(async (file) => {
      const running = new Set((await runningMembers(file)).map(({ id }) => id));
      return file.members
        .filter(({ id }) => ids.includes(id) && !running.has(id))
        .map((member) => ({ ...member, process: null }));
    });
  }

  #statusOf(member: ClusterFileMember, timeoutMs = STATUS_TIMEOUT_MS): Promise<MemberStatus> {
    this.#client ??= createClient({ endpoints: this.endpoints, tls: this.tls, discover: false });
    return readMemberStatus(this.#client, member, timeoutMs);
  }
}
