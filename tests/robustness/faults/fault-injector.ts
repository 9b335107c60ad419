import { readFile, writeFile } from 'node:fs/promises';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { renameFile } from '@zkl/log-store';
import { appliedVersionFileOf, faultSpecFileOf, type FaultSpec } from '../injection/fault-spec.ts';
import { until } from '../../support/until.ts';

/** Injects disk and clock faults into server processes, and waits until they take effect. */
export class FaultInjector {
  readonly #cluster: ProcessCluster;
  #version = 0;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
  }

  /**
   * Replaces a server's injected faults. A server that is not running picks them up when it starts.
   */
  async set(id: number, spec: Omit<FaultSpec, 'version'>): Promise<void> {
    const version = (this.#version += 1);
    const { dataFolder } = this.#cluster.member(id);
    const file = faultSpecFileOf(dataFolder);
    await writeFile(`${file}.new`, JSON.stringify({ version, ...spec } satisfies FaultSpec));
    await renameFile(`${file}.new`, file);
    await until(`server ${id} to obey`, async () => {
      if ((await readFile(appliedVersionFileOf(dataFolder), 'utf8').catch(() => '')) === String(version)) return true;
      const { process } = (await this.#cluster.status()).find((member) => member.id === id) ?? {};
      return process === 'running' ? undefined : true;
    });
  }

  async clearAll(): Promise<void> {
    await Promise.all(this.#cluster.members.map(({ id }) => this.set(id, {})));
  }
}
