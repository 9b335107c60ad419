import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, type Client } from '@zkl/client-sdk';
import { temporaryDirectory, type Cleanup } from './cleanup.ts';
import { throwIfAssertionFailed } from './failed-assertion.ts';
import { membersOf } from './ports.ts';
import { ServerProcess } from './server-process.ts';
import { PATIENCE_MS, until } from './until.ts';
import { untilUp, type MemberState } from './up.ts';

type Addresses = Readonly<Record<string, string>>;

/** The servers of one cluster, each a separate `zkl-server` process with its own data directory. */
export class ProcessCluster {
  readonly members: Addresses;
  /** Flags that every server gets at every start. */
  sharedFlags: readonly string[] = [];
  /** What clients need if the servers require TLS. */
  clientTls: { readonly caFile: string } | undefined;
  readonly #adminAddresses: Addresses;
  readonly #cleanup: Cleanup;
  readonly #directory: string;
  readonly #started: ServerProcess[] = [];
  readonly #running = new Map<number, ServerProcess>();

  private constructor(cleanup: Cleanup, directory: string, members: Addresses, adminAddresses: Addresses) {
    this.#cleanup = cleanup;
    this.#directory = directory;
    this.#adminAddresses = adminAddresses;
    this.members = members;
    cleanup.add(() => throwIfAssertionFailed(this.#started.map(({ stderr }) => stderr)));
  }

  /** Reserves ports and a directory, and starts no server. */
  static async of(cleanup: Cleanup, size: number): Promise<ProcessCluster> {
    return new ProcessCluster(cleanup, await temporaryDirectory(cleanup), await membersOf(size), await membersOf(size));
  }

  /** What each process has written, in the order of their starts. */
  get output(): string {
    return this.#started.map(({ stdout, stderr }) => stdout + stderr).join('\n');
  }

  get ids(): readonly number[] {
    return Object.keys(this.members).map(Number);
  }

  get endpoints(): readonly string[] {
    return Object.values(this.members);
  }

  /** `flags` are added to those of every server. They may replace `--members`. */
  start(id: number, ...flags: string[]): ServerProcess {
    return this.startProgram(
      id,
      process.env['ZKL_SERVER_PROGRAM']!,
      '--admin-address',
      this.#adminAddresses[id]!,
      ...flags,
    );
  }

  /** Starts the server program of any release, so it adds only flags that all releases have. */
  startProgram(id: number, program: string, ...flags: string[]): ServerProcess {
    const members = Object.entries(this.members).map((member) => member.join('='));
    const list = flags.includes('--members') ? [] : ['--members', members.join(',')];
    const own = ['--server-id', `${id}`, '--data-folder', this.path(id)];
    const command = [process.execPath, program, ...own, ...list, ...this.sharedFlags, ...flags];
    const server = new ServerProcess(this.#cleanup, command, { ZKL_SERVER_PROGRAM: undefined });
    this.#started.push(server);
    this.#running.set(id, server);
    return server;
  }

  /** Starts these servers, and waits until they are up, as `up.ts` defines it. */
  async serve(ids: readonly number[], ...flags: string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.start(id, ...flags).event('serving')));
    await untilUp(() => Promise.all(ids.map((id) => this.#stateOf(id))));
  }

  /** Sends the signal to these servers, and resolves with their exit codes. */
  async stop(ids: readonly number[], signal: 'SIGKILL' | 'SIGTERM' = 'SIGTERM'): Promise<(number | null)[]> {
    const servers = ids.flatMap((id) => this.#running.get(id) ?? []);
    for (const id of ids) this.#running.delete(id);
    for (const server of servers) server.child.kill(signal);
    return Promise.all(servers.map(({ ended }) => ended));
  }

  /** Kills these servers and deletes their data directories. */
  async wipe(ids: readonly number[]): Promise<void> {
    await this.stop(ids, 'SIGKILL');
    for (const id of ids) await rm(this.path(id), { recursive: true, force: true });
  }

  /** Waits for a leader, and resolves with its id. */
  untilLeader(): Promise<number> {
    return until('a leader', async () => {
      for (const id of this.#running.keys()) if (/^zkl_leading\S* 1$/m.test(await this.#metricsOf(id))) return id;
      return undefined;
    });
  }

  /** A client that is given the addresses of these servers. */
  client(...ids: number[]): Client {
    const endpoints = ids.map((id) => this.members[id]!);
    return this.#cleanup.use(createClient({ endpoints, tls: this.clientTls, timeoutMs: PATIENCE_MS }));
  }

  /** The data directory of a server. */
  path(id: number): string {
    return join(this.#directory, `${id}`);
  }

  async #metricsOf(id: number): Promise<string> {
    return (await fetch(`http://${this.#adminAddresses[id]}/metrics`)).text();
  }

  async #stateOf(id: number): Promise<MemberState> {
    const { ok } = await fetch(`http://${this.#adminAddresses[id]}/readyz`, { method: 'HEAD' });
    const metrics = await this.#metricsOf(id);
    const peers = [...metrics.matchAll(/^zkl_peer_connected\{peer="(\d+)".* (\d)$/gm)];
    return {
      id,
      servesAndVotes: ok,
      featureLevel: Number(/^zkl_level\{.* (\d+)$/m.exec(metrics)?.[1]),
      enforcesPolicy: /^zkl_auth_policy_enforced\S* 1$/m.test(metrics),
      peers: peers.map(([, peer, value]) => ({ id: Number(peer), connected: value === '1' })),
    };
  }
}
