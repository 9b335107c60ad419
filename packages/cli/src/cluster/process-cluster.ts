import { existsSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, type Client } from '@zkl/client-sdk';
import { CLUSTER_FILE, type ClusterFileMember } from './cluster-file.js';
import { type ClusterState, type Origin, runningMembers } from './cluster-state.js';
import { clientTlsOf, TLS_FOLDER, tlsFilesOf, type ClusterTls } from './cluster-tls.js';
import { ClusterError } from './errors.js';
import { describeExit, describeWait } from './exit-meaning.js';
import { readMemberStatus, type MemberStatus } from './member-status.js';
import { addressOf, serverArgs, serverEnvironment, toMember, type ClusterMember } from './members.js';
import { isPortFree } from './ports.js';
import type { ProcessEnd } from './process-end.js';
import { isRunning, signalProcess } from './process-identity.js';
import { endProcess, endOf, nextLogStart, spawnServer, waitUntilGone, type SpawnedServer } from './server-process.js';
import { waitUntil } from './wait-until.js';

/**
 * How long one status call may take. It is answered without a quorum: a server that needs longer is
 * not well.
 */
const STATUS_TIMEOUT_MS = 1_000;
const STOP_GRACE_MS = 10_000;

/** How long to wait, and how to give up earlier. */
export interface WaitingOptions {
  /** Default 30,000. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link ProcessCluster.stop}. */
export interface StopOptions {
  /** Ends the processes at once (SIGKILL), with no chance to hand over. Default: false. */
  readonly force?: boolean | undefined;
  /** How long a server may take to stop before it is ended by force. Default 10,000. */
  readonly graceMs?: number | undefined;
}

/** Flags of `zkl-server` for all servers, or made for each of them when it is started. */
export type ServerArgs = readonly string[] | ((member: ClusterMember) => readonly string[]);

interface Started {
  readonly spawned: SpawnedServer;
  /** The log's size at the start: what stands before it belongs to an earlier run. */
  readonly logStart: number;
}

/**
 * A cluster of real server processes on this machine. They live on without this object and without
 * this process: any later one opens the same cluster by its folder. Safe to use from several
 * processes at the same time.
 *
 * Disposing of it stops the servers by force if {@link startProcessCluster} made it, and lets go of
 * them if {@link openProcessCluster} did.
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
   * What this folder is a copy of: `pids` are the original's servers that run. A copy commands none
   * of them, and its own have to be started all together, with {@link startProcessCluster}.
   * undefined when it is no copy.
   */
  get origin(): Origin | undefined {
    return this.#state.origin;
  }

  /**
   * @throws ClusterError CLUSTER_COPIED when this folder is a copy: then its addresses are those of
   *   the original's servers.
   */
  requireOwn(): void {
    this.#state.requireOwn();
  }

  /**
   * Whether certainly nobody is there: no process that is known runs, and on no port somebody else
   * listens, such as a server that was started by hand.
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

  /** The servers in the order of their ids, with the processes that this object knows of. */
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

  /** For `createClient({ tls })`, as the caller `ops`; undefined for a cluster in clear text. */
  get tls(): ClusterTls | undefined {
    return clientTlsOf(this.folder, this.#state.file);
  }

  /** For `createClient`. It names the authority, and no credentials. */
  get connectionString(): string {
    const servers = this.endpoints.join(',');
    if (this.tls === undefined) return `zkl://${servers}`;
    return `zkls://${servers}/?caFile=${encodeURIComponent(this.tls.caFile).replaceAll('%2F', '/')}`;
  }

  /** The configuration file that every server is started with, absolute. */
  get configFile(): string | undefined {
    return this.#state.file.configFile ?? undefined;
  }

  /**
   * Starts the processes of these servers (default: all that do not run), without waiting until
   * they serve.
   *
   * @throws ClusterError SERVER_RUNNING when one that is named runs already, UNKNOWN_SERVER,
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
   * Waits until these servers (default: all) answer and serve.
   *
   * @throws ClusterError SERVER_EXITED, PORT_IN_USE, DEADLINE_EXCEEDED.
   */
  async serving(ids?: readonly number[], options: WaitingOptions = {}): Promise<MemberStatus[]> {
    const wanted = ids ?? this.members.map(({ id }) => id);
    // As they are now: another process may start them meanwhile.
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
      if (!(error instanceof ClusterError && error.code === 'DEADLINE_EXCEEDED')) throw error;
      throw await describeWait(await ask(), this.members, timeoutMs);
    }
  }

  /**
   * Sends a signal to a server's process, by default SIGKILL: no warning, no clean-up. Resolves
   * once the process is gone if the signal ends processes (SIGKILL, SIGTERM, SIGINT,
   * SIGQUIT), else at once (SIGSTOP, SIGCONT).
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
   * Starts a server again on the data that it has; one that runs is stopped first, in good order.
   * Resolves when it serves: it has synchronised with the leader then.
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
   * All servers, asked at the same time, in the order of their ids. Never fails for a server that
   * is down.
   */
  async status(): Promise<MemberStatus[]> {
    const { members } = await this.#state.refresh();
    return Promise.all(members.map((member) => this.#statusOf(member)));
  }

  /**
   * The server that leads and serves, with the highest epoch if (during a change) two say so. Waits
   * for one.
   *
   * @param options.except - Not this one: for waiting until another leads after it was killed.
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
      if (!(error instanceof ClusterError && error.code === 'DEADLINE_EXCEEDED')) throw error;
      const hint =
        'A leader needs a majority of the servers. Check `zkl cluster status`, and start those that are down with `zkl cluster restart <id>`.';
      throw new ClusterError('NO_LEADER', 'the cluster has no leader', hint, { cause: error });
    }
  }

  /**
   * Stops every server that runs, all at the same time. Resolves when their processes are gone. The
   * data stays.
   */
  async stop(options: StopOptions = {}): Promise<readonly number[]> {
    const running = await runningMembers(await this.#state.refresh());
    const graceMs = options.force ? 0 : (options.graceMs ?? STOP_GRACE_MS);
    await Promise.all(
      running.map(async ({ id, process }) => {
        if (process) await endProcess(process, `server ${id}`, graceMs);
      }),
    );
    await this.#forget(this.#state.file.members.map(({ id }) => id));
    return running.map(({ id }) => id);
  }

  /**
   * Stops every server and removes data, logs, certificates and the cluster file; the folder too if
   * nothing else is in it.
   */
  async destroy(): Promise<void> {
    await this.stop({ force: true });
    const files = this.members.flatMap(({ dataFolder, logFile }) => [dataFolder, logFile, `${logFile}.1`]);
    files.push(...tlsFilesOf(this.folder, this.#state.file));
    await Promise.all(
      [...files, join(this.folder, CLUSTER_FILE)].map((path) => rm(path, { recursive: true, force: true })),
    );
    for (const folder of [join(this.folder, TLS_FOLDER), this.folder]) await rmdir(folder).catch(() => undefined);
    await this.close();
  }

  /** Lets go of the cluster: the servers run on. */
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
   * @throws ClusterError SERVER_EXITED or PORT_IN_USE, with the reason, when the server's process
   *   is gone.
   */
  async checkAlive(id: number): Promise<void> {
    await this.#state.refresh();
    const { process, logFile } = this.#state.member(id);
    if (process && (await isRunning(process))) return;
    const started = this.#started.get(id);
    const end = await endOf(started?.spawned);
    throw await describeExit(id, end, join(this.folder, logFile), started?.logStart ?? 0);
  }

  /** How a server that this object started has ended; undefined while it runs. */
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
    const args = [...serverArgs(this.folder, this.#state.file, member, isNew), ...more];
    const spawned = await spawnServer({ args, environment: this.#environment, logFile, program: this.#program });
    this.#started.set(member.id, { spawned, logStart });
    return { ...member, process: { ...spawned.identity } };
  }

  /**
   * Notes that these servers do not run; one that another process has started in the meantime stays
   * as it is.
   */
  async #forget(ids: readonly number[]): Promise<void> {
    await this.#state.update(async (file) => {
      const running = new Set((await runningMembers(file)).map(({ id }) => id));
      return file.members
        .filter(({ id }) => ids.includes(id) && !running.has(id))
        .map((member) => ({ ...member, process: null }));
    });
  }

  #statusOf(member: ClusterFileMember): Promise<MemberStatus> {
    this.#client ??= createClient({ endpoints: this.endpoints, tls: this.tls, discover: false });
    return readMemberStatus(this.#client, member, STATUS_TIMEOUT_MS);
  }
}
