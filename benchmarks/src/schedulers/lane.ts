import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cleanup } from '../cleanup.ts';
import { CLIENTS_BASE } from '../locks/npm-clients.ts';
import type { Job } from './instance/protocol.ts';
import { planJobs } from './jobs.ts';
import { hasFinished, type Observation } from './outcome.ts';
import type { Scene } from './fault-scenes.ts';
import { Service } from './service.ts';
import type { Store, System } from './systems.ts';

/** One round of a scene. */
export interface Trial {
  readonly scene: Scene;
  /** From 0 to 1. Delays the jobs and the fault by this part of the system's `checkPeriodMs`. */
  readonly phase: number;
}

interface Processes {
  readonly store: Store;
  readonly service: Service;
}

const INSTANCES = 3;
/** New processes compile their code while they register the first jobs. */
const COLD_WARMUP_MS = 20_000;
/** After the last due time, a run of which the store knows nothing is awaited for this long. */
const MISSED_AFTER_MS = 90_000;

/**
 * A store and a service that run one trial after another. New processes for each trial would take
 * most of the benchmark's CPU time, and delay the jobs of the other lanes.
 */
export class Lane implements AsyncDisposable {
  readonly #system: System;
  readonly #program: string;
  readonly #isTuned: boolean;
  #cleanup = new Cleanup();
  #running: Processes | undefined;

  constructor(system: System, program: string, isTuned: boolean) {
    this.#system = system;
    this.#program = program;
    this.#isTuned = isTuned;
  }

  /** After a failure, the next trial gets new processes. */
  async run({ scene, phase }: Trial): Promise<Observation> {
    try {
      const warmupMs = Math.max(this.#system.warmupMs, this.#running ? 0 : COLD_WARMUP_MS);
      const { store, service } = (this.#running ??= await this.#start());
      const jobs = planJobs(Date.now() + warmupMs + phase * this.#system.checkPeriodMs);
      await Promise.all(service.alive.map((instance) => instance.start(jobs)));
      if (Date.now() > jobs[0]!.dueAtMs - 1_000)
        throw new Error('The instances were not ready before the first job. Is the machine overloaded?');
      const fault = await scene.inject(service, jobs, store);
      await service.until('the last run', () => isSettled(service, jobs), 2_000);
      const { attempts } = service;
      await service.reset();
      return { jobs, fault, attempts };
    } catch (error) {
      await this[Symbol.asyncDispose]();
      throw error;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#running = undefined;
    return this.#cleanup[Symbol.asyncDispose]();
  }

  async #start(): Promise<Processes> {
    // The stack of a failed trial is disposed, and takes no further steps.
    this.#cleanup = new Cleanup();
    const folder = await mkdtemp(join(tmpdir(), 'zkl-schedulers-'));
    this.#cleanup.defer(() => rm(folder, { recursive: true, force: true }));
    const store = await this.#system.startStore({ folder, cleanup: this.#cleanup });
    const service = new Service(this.#program, {
      library: this.#system.library,
      ports: store.ports,
      isTuned: this.#isTuned,
      clientsBase: CLIENTS_BASE,
    });
    this.#cleanup.defer(() => service[Symbol.asyncDispose]());
    await Promise.all(Array.from({ length: INSTANCES }, () => service.spawn().loaded()));
    return { store, service };
  }
}

async function isSettled({ alive, attempts }: Service, jobs: readonly Job[]): Promise<boolean> {
  if (alive.some(({ runningJobs }) => runningJobs.length > 0)) return false;
  const mayStillRun = Date.now() < jobs.at(-1)!.dueAtMs + MISSED_AFTER_MS;
  if (mayStillRun && !jobs.every((job) => hasFinished(job, attempts))) return false;
  // A finished run whose result did not reach the store is yet to be repeated.
  return !(await alive[0]!.storeHasOpenRun());
}
