import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client, NodeClientOptions } from '@zkl/client-sdk';
import { saveBackup } from '@zkl/client-sdk/backup';
import { restoreServer, type RestoreReport, type RestoreServerOptions } from '@zkl/server';
import { type Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { Cluster, type TestServerOptions } from '../support/cluster.ts';
import { membersOf } from '../support/ports.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

/** A cluster that a test backs up, loses and restores. */
export class Site extends Cluster {
  /** Creates the cluster's configuration, without starting any server. */
  static async of(cleanup: Cleanup, size: number, options: TestServerOptions = {}): Promise<Site> {
    const limits = { logSegmentBytes: 1024 * 1024, ...options.limits };
    return new Site(cleanup, await temporaryDirectory(cleanup), await membersOf(size), { ...options, limits });
  }

  /** Also waits until the servers have the same state, so that a test may lose any of them. */
  override async serve(ids: readonly number[], options?: TestServerOptions): Promise<void> {
    await super.serve(ids, options);
    await this.untilConverged(ids);
  }

  /**
   * Restores a backup for one server. It skips the wait for old sessions unless `more` enables it.
   * `afterEpoch` keeps the outcome the same if a Thursday begins during the test.
   */
  restore(id: number, from: string, more: Partial<RestoreServerOptions> = {}): Promise<RestoreReport> {
    const { dependencies: _, ...options } = this.optionsOf(id);
    return restoreServer({ ...options, from, wait: false, afterEpoch: 0, ...more });
  }

  override client(options: Partial<NodeClientOptions> = {}): Client {
    return super.client({ timeoutMs: PATIENCE_MS, ...options });
  }

  /** Creates a znode, and returns its zxid. */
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

  /** Waits until a server logs a matching message. */
  logged(message: RegExp): Promise<unknown> {
    return until(String(message), () => this.log.lines.some((line) => message.test(String(line['message']))));
  }
}

/** Returns the names in a directory, with a hash of each file's contents. */
export async function contentsOf(folder: string): Promise<Record<string, string>> {
  const contents: Record<string, string> = {};
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const bytes = entry.isFile() ? await readFile(join(folder, entry.name)) : '';
    contents[entry.name] = createHash('sha1').update(bytes).digest('hex');
  }
  return contents;
}
