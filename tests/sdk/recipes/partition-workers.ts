import { once } from 'node:events';
import type { Client } from '@zkl/client-sdk';
import { withPartitions, type OwnedPartition, type PartitionsOptions } from '@zkl/client-sdk/recipes/partitions';
import { expect } from 'vitest';
import { PATIENCE_MS, until } from '../../support/until.ts';

type Partition = number | string;
export type Owned = OwnedPartition<Partition>;

export interface WorkerOptions extends PartitionsOptions<Partition> {
  /** The partition handler. The default waits until its signal is aborted. */
  readonly handler?: (owned: Owned) => unknown;
  /** The `withPartitions` of another release, to test groups of mixed releases. */
  readonly run?: typeof withPartitions;
}

export interface TestWorker {
  /** The partitions whose handlers were called, and whose signals are not aborted. */
  readonly owned: ReadonlyMap<Partition, Owned>;
  readonly finished: Promise<void>;
  stop(): Promise<void>;
}

export async function untilRevoked({ signal }: Owned): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}

/** Workers at one path. Disposal stops them, and fails if a partition ever had two owners. */
export class TestWorkers implements AsyncDisposable {
  readonly path: string;
  /** The argument of every handler call so far, in order. */
  readonly calls: Owned[] = [];
  readonly #workers: TestWorker[] = [];
  readonly #violations: string[] = [];

  constructor(path: string) {
    this.path = path;
  }

  start(client: Client, partitions: number | readonly string[], options: WorkerOptions = {}): TestWorker {
    const { handler = untilRevoked, run = withPartitions, ...rest } = options;
    const controller = new AbortController();
    const owned = new Map<Partition, Owned>();
    const observed = (own: Owned): unknown => {
      const last = this.calls.findLast(({ partition }) => partition === own.partition);
      if (last?.signal.aborted === false) this.#violations.push(`${own.partition} has two owners`);
      if (last !== undefined && last.token >= own.token) this.#violations.push(`${own.partition} has a stale token`);
      this.calls.push(own);
      owned.set(own.partition, own);
      own.signal.addEventListener('abort', () => owned.delete(own.partition));
      return handler(own);
    };
    const all = { rebalanceDelayMs: 0, retryDelayMs: 0, sessionTimeoutMs: 60_000, signal: controller.signal, ...rest };
    const finished = run(client, this.path, partitions, observed, all);
    finished.catch(() => undefined);
    const stop = (): Promise<void> => {
      controller.abort();
      return finished;
    };
    this.#workers.push({ owned, finished, stop });
    return this.#workers.at(-1)!;
  }

  /** Waits until each worker, in the order of their start, owns the given number of partitions. */
  async untilCounts(...counts: number[]): Promise<void> {
    const isReached = (): boolean => this.#workers.every(({ owned }, at) => owned.size === counts[at]);
    await until(`the partition counts ${counts.join(', ')}`, isReached, 3 * PATIENCE_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#workers.map((worker) => worker.stop()));
    expect(this.#violations).toEqual([]);
  }
}
