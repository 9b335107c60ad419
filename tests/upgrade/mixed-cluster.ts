import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compareDigests } from '@zkl/cli/cluster';
import { createClient, type Client, type ServerStatus } from '@zkl/client-sdk';
import { untilEndpointsUp } from '../support/local-cluster.js';
import { membersOf } from '../support/ports.js';
import { until } from '../support/until.js';

const SERVING_WITHIN_MS = 120_000;

/** The bundled server program of one release. */
export interface ServerProgram {
  readonly release: string;
  /** Whether this release assigns a cluster UUID, once no server of release 0.1 is left. */
  readonly namesHistory: boolean;
  readonly file: string;
}

interface Running {
  readonly child: ChildProcess;
  readonly program: ServerProgram;
}

/** A cluster of server processes, each of which can be restarted as another release. */
export class MixedCluster implements AsyncDisposable {
  readonly endpoints: readonly string[];
  readonly #members: Readonly<Record<string, string>>;
  readonly #folder: string;
  readonly #args: readonly string[];
  readonly #client: Client;
  readonly #running = new Map<number, Running>();
  /** Kills the servers when this process exits, so that an aborted test leaves none behind. */
  readonly #onExit = (): void => {
    for (const { child } of this.#running.values()) child.kill('SIGKILL');
  };

  private constructor(members: Readonly<Record<string, string>>, folder: string, args: readonly string[]) {
    process.once('exit', this.#onExit);
    this.#args = args;
    this.#members = members;
    this.#folder = folder;
    this.endpoints = Object.values(members);
    this.#client = createClient({ endpoints: this.endpoints, discover: false });
  }

  /** Starts three servers, and waits until they serve. They get `args` on every start. */
  static async start(program: ServerProgram, args: readonly string[] = []): Promise<MixedCluster> {
    const cluster = new MixedCluster(await membersOf(3), await mkdtemp(join(tmpdir(), 'zkl-upgrade-')), args);
    try {
      await Promise.all(cluster.ids.map((id) => cluster.spawn(id, program)));
      for (const id of cluster.ids) await cluster.counts(id);
      // Release 0.1 has no feature level to wait for.
      if (program.namesHistory) await untilEndpointsUp(cluster.endpoints);
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  get ids(): readonly number[] {
    return Object.keys(this.#members).map(Number);
  }

  dataFolder(id: number): string {
    return join(this.#folder, `server-${id}`);
  }

  async spawn(id: number, program: ServerProgram, args: readonly string[] = []): Promise<void> {
    const log = await open(join(this.#folder, `server-${id}.log`), 'a');
    const members = Object.entries(this.#members).map(([member, address]) => `${member}=${address}`);
    const own = ['--server-id', `${id}`, '--members', members.join(), '--data-folder', this.dataFolder(id)];
    const environment = Object.entries(process.env).filter(([name]) => !name.startsWith('ZKL_'));
    const child = spawn(process.execPath, [program.file, ...own, '--log-format', 'json', ...this.#args, ...args], {
      stdio: ['ignore', log.fd, log.fd],
      env: Object.fromEntries(environment),
    });
    this.#running.set(id, { child, program });
    await log.close();
  }

  /** Stops a server with SIGTERM, as a process manager does, and returns its exit code. */
  async stop(id: number): Promise<number | null> {
    this.#child(id).kill('SIGTERM');
    return this.ended(id);
  }

  /** Kills a server with SIGKILL. */
  async kill(id: number): Promise<void> {
    this.#child(id).kill('SIGKILL');
    await this.ended(id);
  }

  /** Waits for a server to exit, and returns its exit code. */
  async ended(id: number): Promise<number | null> {
    const child = this.#child(id);
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
    this.#running.delete(id);
    return child.exitCode;
  }

  /**
   * Waits until a server serves and is in sync with the leader, so that the next one may be
   * stopped.
   */
  async counts(id: number): Promise<void> {
    const what = `server ${id} to serve, and to count for the leader`;
    try {
      await until(what, () => this.#counts(id), SERVING_WITHIN_MS);
    } catch (error) {
      throw new Error(`${(error as Error).message}. Its log:\n${await this.logOf(id)}`, { cause: error });
    }
  }

  async #counts(id: number): Promise<boolean> {
    const { exitCode } = this.#child(id);
    if (exitCode !== null) throw new Error(`server ${id} has ended with exit code ${exitCode}`);
    const all = await this.statuses();
    const own = all.find(({ serverId }) => serverId === id);
    const leader = all.find(({ role, serving }) => role === 'leading' && serving);
    if (own?.serving !== true || leader === undefined) return false;
    return leader === own || leader.peers.some(({ serverId, synced }) => serverId === id && synced);
  }

  /** Returns the statuses of the servers that respond. */
  async statuses(): Promise<readonly ServerStatus[]> {
    const asked = this.endpoints.map((endpoint) => this.#client.cluster.status({ endpoint, timeoutMs: 1_000 }));
    const answers = await Promise.allSettled(asked);
    return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  }

  async leader(): Promise<number> {
    return until('a leader', async () => {
      const leading = (await this.statuses()).find(({ role, serving }) => role === 'leading' && serving);
      return leading?.serverId;
    });
  }

  /** Waits until all servers report the same cluster UUID, and returns it. */
  async history(): Promise<string> {
    return until(
      'one id of the history on all servers',
      async () => {
        const all = await this.statuses();
        const [first] = all;
        return all.length === this.ids.length && all.every(({ history }) => history === first?.history)
          ? first?.history
          : undefined;
      },
      SERVING_WITHIN_MS,
    );
  }

  /**
   * Waits until all servers have applied the same zxid, and returns whether their digests are
   * equal.
   */
  async equalStates(): Promise<boolean> {
    return until('digests of one zxid', async () => {
      const all = await this.statuses();
      const applied = new Set(all.map(({ appliedZxid }) => appliedZxid));
      if (all.length < this.ids.length || applied.size > 1) return undefined;
      return compareDigests(all);
    }).then(({ equal }) => equal);
  }

  /** The last lines of a server's log. */
  async logOf(id: number): Promise<string> {
    const text = await readFile(join(this.#folder, `server-${id}.log`), 'utf8');
    return text.split('\n').slice(-40).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
    const ended = [...this.#running.keys()].map((id) => {
      this.#child(id).kill('SIGKILL');
      return this.ended(id);
    });
    await Promise.all(ended);
    process.off('exit', this.#onExit);
    await rm(this.#folder, { recursive: true, force: true });
  }

  #child(id: number): ChildProcess {
    const running = this.#running.get(id);
    if (running === undefined) throw new Error(`server ${id} does not run`);
    return running.child;
  }
}
