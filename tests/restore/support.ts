import { createHash } from 'node:crypto';
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, type Client } from '@zkl/client-sdk';
import { saveBackup } from '@zkl/client-sdk/backup';
import {
  createServer,
  restoreServer,
  type CreateServerOptions,
  type RestoreReport,
  type RestoreServerOptions,
  type ZklServer,
} from '@zkl/server';
import { keptLog } from '../edge/kept-log.js';
import { membersOf, temporaryFolder, until, type Cleanup } from '../edge/support.js';

/** Long, for a machine that is busy. */
export const WAIT_MS = 90_000;

/** Servers on real ports and folders, which a test stops, loses and restores. */
export class Site {
  readonly log = keptLog();
  readonly members: Record<string, string>;
  readonly #running = new Map<number, ZklServer>();
  readonly #cleanup: Cleanup;
  readonly #folder: string;
  readonly #common: CreateServerOptions;

  private constructor(cleanup: Cleanup, folder: string, members: Site['members'], common: CreateServerOptions) {
    this.#cleanup = cleanup;
    this.#folder = folder;
    this.#common = common;
    this.members = members;
    cleanup.add(() => this.kill());
  }

  /** Nothing runs yet. */
  static async of(cleanup: Cleanup, size: number, common: CreateServerOptions = {}): Promise<Site> {
    return new Site(cleanup, await temporaryFolder(cleanup), await membersOf(size), common);
  }

  /** The data folder of a server, or a place for something else. */
  path(name: number | string): string {
    return join(this.#folder, String(name));
  }

  optionsOf(serverId: number): CreateServerOptions {
    const limits = { logSegmentBytes: 1024 * 1024, ...this.#common.limits };
    return { ...this.#common, limits, serverId, members: this.members, dataFolder: this.path(serverId) };
  }

  async start(id: number, more: CreateServerOptions = {}): Promise<ZklServer> {
    const server = await createServer({ ...this.optionsOf(id), logger: this.log.logger, ...more });
    this.#running.set(id, server);
    return server;
  }

  /** Starts these, and waits until they agree. */
  async serve(ids: readonly number[], more: CreateServerOptions = {}): Promise<void> {
    await Promise.all(ids.map((id) => this.start(id, more)));
    await this.agree(ids);
  }

  /** Waits until all of these serve, count, and have the same state. */
  async agree(ids: readonly number[]): Promise<void> {
    const doAgree = (): boolean => {
      const all = ids.map((id) => this.#running.get(id)!.status());
      return all.every(
        ({ caughtUp, standing, digest }) => caughtUp && standing === 'voter' && digest === all[0]!.digest,
      );
    };
    await until(`servers ${ids.join(', ')} to agree`, doAgree, WAIT_MS);
  }

  async kill(ids: readonly number[] = [...this.#running.keys()]): Promise<void> {
    await Promise.all(ids.map(async (id) => this.#running.get(id)?.stop({ graceful: false })));
    for (const id of ids) this.#running.delete(id);
  }

  /** Kills these, and removes their data. */
  async lose(ids: readonly number[]): Promise<void> {
    await this.kill(ids);
    for (const id of ids) await rm(this.path(id), { recursive: true, force: true });
  }

  /** Without the wait, unless `more` asks for it. */
  restore(id: number, from: string, more: Partial<RestoreServerOptions> = {}): Promise<RestoreReport> {
    return restoreServer({ ...this.optionsOf(id), from, wait: false, ...more });
  }

  client(more: { endpoints?: string[]; discover?: boolean; stream?: boolean } = {}): Client {
    const client = createClient({ endpoints: Object.values(this.members), timeoutMs: WAIT_MS, ...more });
    this.#cleanup.add(() => client.close());
    return client;
  }

  /** Creates a znode, and answers with its zxid. */
  async create(path: string): Promise<bigint> {
    await using client = this.client();
    return (await client.create(path)).stat.czxid;
  }

  /** The paths of the root's children. */
  async list(): Promise<string[]> {
    await using client = this.client();
    const paths = [];
    for await (const { path } of client.children('/')) paths.push(path);
    return paths;
  }

  async backup(name = 'backup.zklb'): Promise<string> {
    await using client = this.client();
    await saveBackup(client, this.path(name));
    return this.path(name);
  }

  /** Waits for a line of a server's log. */
  logged(message: RegExp): Promise<unknown> {
    return until(String(message), () => this.log.lines.some((line) => message.test(String(line['message']))), WAIT_MS);
  }
}

/** The names in a folder, and a hash of each file. */
export async function contentsOf(folder: string): Promise<Record<string, string>> {
  const contents: Record<string, string> = {};
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const bytes = entry.isFile() ? await readFile(join(folder, entry.name)) : '';
    contents[entry.name] = createHash('sha1').update(bytes).digest('hex');
  }
  return contents;
}
