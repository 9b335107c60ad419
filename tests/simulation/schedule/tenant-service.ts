/** A simulated service with a job for each tenant, whose instances poll a table for them. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Sdk from '@zkl/client-sdk';
import type { Simulation } from '@zkl/testing/simulation';
import type { Random } from '@zkl/testing/virtual-time';
import { running } from '../../../packages/testing/src/simulation/scheduler.js';

/** Releases before 0.8 lack `scheduleEach`. */
export type TenantSdk = Pick<typeof Sdk, 'createClient' | 'schedule'> & Partial<Pick<typeof Sdk, 'scheduleEach'>>;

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
  readonly #clocks = new Set<{ wallOffsetMs: number }>();
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #sdk: TenantSdk;
  #started = 0;

  constructor(sim: Simulation, random: Random, sdk: TenantSdk) {
    [this.#sim, this.#random, this.#sdk] = [sim, random, sdk];
  }

  callsOf(name: string): TenantCall[] {
    return this.calls.filter((call) => call.name === name);
  }

  /** Starts an instance, which shuts down when its name is removed from `instances`. */
  start(): string {
    const name = `instance-${this.#started++}`;
    this.instances.add(name);
    this.#sim.process(name, async (p) => {
      this.#clocks.add(running()!);
      const client = this.#sdk.createClient({ name, logger: false, drainTimeoutMs: this.#random.between(500, 5_000) });
      const set = this.#open(client);
      while (this.instances.has(name) && !p.signal.aborted) {
        set([...this.table].map(([name, cron]) => ({ name, cron })));
        // The simulation would otherwise repeat the seed, and start the jobs that must stay idle.
        running()!.scheduler.jobs.clear();
        await sleep(this.#random.between(500, POLL_MS_MAX));
      }
      await client.close();
    });
    return name;
  }

  /** Steps the clock that the servers and the instances share. */
  stepClock(byMs: number): void {
    for (const clock of this.#clocks) clock.wallOffsetMs += byMs;
    for (const server of this.#sim.cluster.servers) server.clockOffsetMs += byMs;
  }

  #open(client: Sdk.Client): (list: Sdk.JobDefinition[]) => void {
    const jobs = this.#sdk.scheduleEach?.(client, 'tenants', { attempts: 1 }, (run) => this.#work(run.name, run));
    if (jobs !== undefined) return (list) => void jobs.set(list);
    const open = new Map<string, { readonly cron: string; readonly job: Sdk.ScheduledJob }>();
    return (list) => {
      for (const [name, { cron, job }] of open) {
        if (list.some((each) => each.name === name && each.cron === cron)) continue;
        open.delete(name);
        void job.close();
      }
      for (const { name, cron } of list.filter((each) => !open.has(each.name))) {
        const job = this.#sdk.schedule(client, name, { cron, path: FOLDER, attempts: 1 }, (run) =>
          this.#work(name, run),
        );
        open.set(name, { cron, job });
      }
    };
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
