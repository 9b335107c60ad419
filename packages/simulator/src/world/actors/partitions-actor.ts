import type { Session, SessionOptions } from '@zkl/client-sdk';
import { withPartitions, type OwnedPartition } from '@zkl/client-sdk/recipes/partitions';
import { joinSignals, onAbort } from '@zkl/client-sdk/internal/signals';
import type { WorldClient } from '../client.ts';
import { PARTITIONS_PATH, type PartitionSettings } from '../partition-settings.ts';
import type { WorkerRecord } from '../checker-records.ts';

const FAILURE = new Error('the handler fails on purpose');

/** The workers that outlast the faults, so that the checker can wait for a balanced assignment. */
const lastWorkers = new WeakMap<WorldClient, SimulatedWorker[]>();

/**
 * Replaces a worker again and again while the faults last, and leaves the last one running.
 *
 * A handler whose session has ended must find its abort signal fired.
 */
export async function partitionsActor(client: WorldClient, settings: PartitionSettings): Promise<void> {
  for (;;) {
    const worker = new SimulatedWorker(client, settings);
    using lifetime = joinSignals([client.stopping.signal], client.random.below(2 * settings.lifetimeMs));
    await untilAborted(lifetime.signal);
    if (client.stopping.signal.aborted)
      return void lastWorkers.set(client, [...(lastWorkers.get(client) ?? []), worker]);
    await worker.stop();
  }
}

/** Stops the client's remaining workers, which must finish in time. */
export function stopWorkers(client: WorldClient): void {
  for (const worker of lastWorkers.get(client) ?? []) client.act(`the end of ${worker.name}`, () => worker.stop());
}

class SimulatedWorker implements WorkerRecord {
  readonly name: string;
  readonly accepts: readonly number[];
  readonly owned = new Set<number>();
  readonly #client: WorldClient;
  readonly #settings: PartitionSettings;
  readonly #stop = new AbortController();
  readonly #failures = new Map<number, number>();
  readonly #finished: Promise<void>;
  #session: Session | undefined;

  constructor(client: WorldClient, settings: PartitionSettings) {
    const count = settings.listsDiffer ? client.random.between(1, settings.count) : settings.count;
    this.name = `worker ${client.newValue()}`;
    this.accepts = Array.from({ length: count }, (_, partition) => partition);
    this.#client = client;
    this.#settings = settings;
    client.context.onWorker(this);
    client.log(`starts ${this.name} with ${count} partitions`);
    const session = (options?: SessionOptions): Promise<Session> => this.#open(options);
    this.#finished = withPartitions({ session }, PARTITIONS_PATH, count, (owned) => this.#handle(owned), {
      signal: this.#stop.signal,
      sessionTimeoutMs: client.context.settings.sessionTimeoutMs,
      rebalanceDelayMs: settings.rebalanceDelayMs,
      retryDelayMs: settings.retryDelayMs,
      onError: (error) => {
        if (error === FAILURE) client.context.count('partition handler failed');
        else if ((error as Error).name === 'TimeoutError') client.context.count('partition handler overdue');
        else throw error;
      },
    });
    client.background(this.name, () => this.#finished);
  }

  readonly mayBeFailing = (): boolean => [...this.#failures.values()].some((count) => count >= 3);

  readonly isRunning = (): boolean => this.#client.process.isAlive && !this.#stop.signal.aborted;

  stop(): Promise<void> {
    this.#client.log(`stops ${this.name}`);
    this.#stop.abort();
    return this.#finished;
  }

  async #open(options: SessionOptions | undefined): Promise<Session> {
    this.#session = await this.#client.client.session(options);
    this.#client.recordSession(this.#session);
    return this.#session;
  }

  #handle(owned: OwnedPartition<number>): Promise<void> {
    const [client, session] = [this.#client, this.#session!];
    const { partition, signal, token } = owned;
    // Other processes call `isOver`, and reading `signal.aborted` would check their clock.
    let [isFinished, isAborted] = [false, false];
    client.log(`${this.name} owns partition ${partition} with 0x${token.toString(16)}`);
    client.context.count('partition owned');
    client.context.onHeld({
      client,
      path: `${PARTITIONS_PATH}/partitions/${partition}`,
      token: Number(token),
      sessionId: Number(session.id),
      isOver: () => (isFinished && isAborted) || client.isSessionOver(session),
    });
    this.owned.add(partition);
    onAbort(signal, () => {
      isAborted = true;
      this.owned.delete(partition);
    });
    const working = this.#work(owned, session).finally(() => (isFinished = true));
    const isPlanted = client.context.settings.plantedBugs.has('partition-released-early');
    return isPlanted ? Promise.race([working, untilAborted(signal)]) : working;
  }

  async #work(owned: OwnedPartition<number>, session: Session): Promise<void> {
    const client = this.#client;
    const { random, stopping } = client;
    const { failureRate, finishMs } = this.#settings;
    if (random.chance(failureRate)) return;
    const willFail = random.chance(failureRate);
    for (let isAborted = false; !isAborted;) {
      using step = joinSignals([owned.signal], 1 + random.below(400));
      await untilAborted(step.signal);
      const isOver = client.isSessionOver(session);
      isAborted = owned.signal.aborted;
      if (isOver && !isAborted)
        client.context.violate('partition-signal-aborts', `${this.name} works on ${owned.partition} without a session`);
      if (!willFail || stopping.signal.aborted) continue;
      this.#failures.set(owned.partition, 1 + (this.#failures.get(owned.partition) ?? 0));
      throw FAILURE;
    }
    if (finishMs > 0) await client.sleep(random.below(finishMs));
  }
}

function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => void onAbort(signal, resolve));
}
