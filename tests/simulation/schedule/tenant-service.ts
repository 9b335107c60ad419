/** A simulated service with a job for each tenant, whose instances poll a table for them. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@zkl/client-sdk';
import type { Simulation } from '@zkl/testing/simulation';
import type { Random } from '@zkl/testing/virtual-time';
import { running } from '../../../packages/testing/src/simulation/scheduler.ts';

export type TenantSdk = Pick<typeof Sdk, 'createClient' | 'schedule' | 'scheduleEach'>;

export const FOLDER = '/schedules/tenants';
export const POLL_MS_MAX = 2_000;

/** One call of the function. `startMs` and `aliveMs` are virtual times. */
export interface TenantCall {
  readonly name: string;
  readonly scheduledAt: number;
  readonly token: bigint;
  readonly startMs: number;
  aliveMs: number;
  isComplete: boolean;
}

export class TenantService {
  /** The expression of each tenant. */
  readonly table = new Map<string, string>();
  /** The runs of these tenants continue until they are removed from here. */
  readonly busy = new Set<string>();
  readonly calls: TenantCall[] = [];
  readonly instances = new Set<string>();
  /** These instances read an empty list. */
  readonly misled = new Set<string>();
  readonly #processes = new Map<string, { wallOffsetMs: number; kill(): void }>();
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #sdks: readonly TenantSdk[];
  #started = 0;

  /** @param sdks - The instances use these in turn. */
  constructor(sim: Simulation, random: Random, sdks: readonly TenantSdk[]) {
    [this.#sim, this.#random, this.#sdks] = [sim, random, sdks];
  }

  callsOf(name: string): TenantCall[] {
    return this.calls.filter((call) => call.name === name);
  }

  /** Starts an instance, which shuts down when its name is removed from `instances`. */
  start(): string {
    const sdk = this.#sdks[(this.#sim.seed + this.#started) % this.#sdks.length]!;
    const name = `instance-${this.#started++}`;
    this.instances.add(name);
    this.#sim.process(name, async (p) => {
      this.#processes.set(name, running()!);
      const client = sdk.createClient({ name, logger: false, drainTimeoutMs: this.#random.between(500, 5_000) });
      const set = this.#open(sdk, client);
      while (this.instances.has(name) && !p.signal.aborted) {
        set(this.misled.has(name) ? [] : [...this.table].map(([name, cron]) => ({ name, cron })));
        // The simulation would otherwise repeat the seed, and start the jobs that must stay idle.
        running()!.scheduler.jobs.clear();
        await sleep(this.#random.between(500, POLL_MS_MAX));
      }
      await client.close();
    });
    return name;
  }

  kill(instance: string): void {
    this.instances.delete(instance);
    this.#processes.get(instance)!.kill();
  }

  stepClockOf(instance: string, byMs: number): void {
    this.#processes.get(instance)!.wallOffsetMs += byMs;
  }

  /** Steps the clock that the servers and the instances share. */
  stepClock(byMs: number): void {
    for (const each of this.#processes.values()) each.wallOffsetMs += byMs;
    for (const server of this.#sim.cluster.servers) server.clockOffsetMs += byMs;
  }

  #open(sdk: TenantSdk, client: Sdk.Client): (list: Sdk.JobDefinition[]) => void {
    const jobs = sdk.scheduleEach(client, 'tenants', { attempts: 1 }, (run) => this.#work(run.name, run));
    return (list) => void jobs.set(list);
  }

  async #work(name: string, { scheduledAt, token, signal }: Sdk.ScheduledRun): Promise<void> {
    const call = {
      name,
      scheduledAt: scheduledAt.getTime(),
      token,
      startMs: this.#sim.nowMs,
      aliveMs: 0,
      isComplete: false,
    };
    this.calls.push(call);
    do {
      await sleep(250);
      signal.throwIfAborted();
      call.aliveMs = this.#sim.nowMs;
    } while (this.busy.has(name));
    call.isComplete = true;
  }
}
