import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { until } from '../../tests/support/until.ts';

/** Reads what `longest-turn.mjs` records in the servers that were started with `environment`. */
export class EventLoopProbe implements Disposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'zkl-bench-turns-'));
  readonly environment = {
    NODE_OPTIONS: `--import ${new URL('longest-turn.mjs', import.meta.url).href}`,
    LONGEST_TURN_DIRECTORY: this.#directory,
  };

  /** Starts a new measurement. */
  async reset(cluster: ProcessCluster): Promise<void> {
    const files = this.#filesOf(cluster);
    for (const file of files) rmSync(file, { force: true });
    await until('the probe of each server', () => files.every((file) => existsSync(file)));
  }

  /** The longest turn of any running server since the reset, in milliseconds of CPU time. */
  longestMs(cluster: ProcessCluster): number {
    return Math.max(...this.#filesOf(cluster).flatMap((file) => readFileSync(file, 'utf8').split('\n').map(Number)));
  }

  [Symbol.dispose](): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #filesOf({ members }: ProcessCluster): string[] {
    return members.flatMap(({ pid }) => (pid === undefined ? [] : [join(this.#directory, String(pid))]));
  }
}
