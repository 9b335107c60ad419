import { setTimeout as delay } from 'node:timers/promises';
import type { OnApplicationBootstrap, OnModuleDestroy } from '@nestjs/common';
import type { DiscoveryService, ModuleRef } from '@nestjs/core';
import { schedule, type Client, type ScheduledJob } from '@zkl/client-sdk';
import { diagnosticsOf, Drain, drainOf, Work } from '@zkl/client-sdk/internal';
import { findJobs, type Job } from './find-scheduled-jobs.ts';
import { Leaderships } from './leaderships.ts';
import { lifecycleOf, whenDestroyed } from './lifecycle.ts';
import { nameOf, Providers, type Decorated } from './provider-discovery.ts';
import { reportUnfinishedStart } from './stalled-startup-warning.ts';
import { LEADERSHIP } from './while-leading.ts';

const GRACE_POLL_MS = 50;

/**
 * Runs the `@Scheduled` and `@WhileLeading` methods, from the end of the start until the shutdown
 * begins. They stop before the client does, while their providers still work.
 */
export class BackgroundWork implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #client: Client;
  readonly #discovery: DiscoveryService;
  readonly #moduleRef: ModuleRef;
  readonly #cronJobs: boolean | undefined;
  readonly #graceMs: number | undefined;
  readonly #leaderships: Leaderships;
  /** Limits the wait for the jobs, which `ScheduledJob.close` does not. */
  readonly #drain: Drain;
  readonly #jobs = new Map<ScheduledJob, string>();
  #stopped: Promise<unknown> | undefined;
  #stoppedAtMs = Infinity;
  #cancelReport: (() => void) | undefined;

  constructor(
    client: Client,
    discovery: DiscoveryService,
    moduleRef: ModuleRef,
    cronJobs: boolean | undefined,
    graceMs?: number,
  ) {
    this.#client = client;
    this.#discovery = discovery;
    this.#moduleRef = moduleRef;
    this.#cronJobs = cronJobs;
    this.#graceMs = graceMs;
    this.#leaderships = new Leaderships(client);
    this.#drain = new Drain(diagnosticsOf(client), drainOf(client).timeoutMs);
  }

  /** Aborted with `CLIENT_CLOSED` when the application begins to shut down. */
  get stopping(): AbortSignal {
    return this.#drain.closing;
  }

  /** What is left of the grace period, which begins with the shutdown. Undefined without one. */
  get graceLeftMs(): number | undefined {
    const usedMs = Math.max(0, Math.floor(performance.now() - this.#stoppedAtMs));
    return this.#graceMs === undefined ? undefined : Math.max(0, this.#graceMs - usedMs);
  }

  onApplicationBootstrap(): void {
    const { jobs, elections, methods } = this.#find(new Providers(this.#discovery));
    const classes = new Set(methods.map(({ instance }) => instance.constructor));
    this.#cancelReport?.();
    if (methods.length > 0) this.#cancelReport = reportUnfinishedStart(methods.map(nameOf));
    lifecycleOf(this.#moduleRef).set(this, {
      start: () => this.#start(jobs, elections),
      stop: () => this.#stop(),
      checkLazy: (providers) => this.#refuseLazy(providers, classes),
    });
  }

  async onModuleDestroy(): Promise<void> {
    await Promise.all([this.#stop(), this.#leaderships.close()]);
  }

  #find(providers: Providers): { jobs: Job[]; elections: Decorated<string>[]; methods: Decorated<unknown>[] } {
    const jobs = findJobs(providers, this.#cronJobs);
    const elections = providers.methodsWith<string>(LEADERSHIP, '@WhileLeading');
    return { jobs, elections, methods: [...jobs.map(({ source }) => source), ...elections] };
  }

  /**
   * Starting the work instead would make it depend on whether a request happens to load its module.
   *
   * @param running - Classes whose work runs already. A lazy module may list them again.
   */
  #refuseLazy(providers: Providers, running: ReadonlySet<unknown>): void {
    providers.omit(running);
    const names = this.#find(providers).methods.map(nameOf);
    if (names.length > 0)
      throw new Error(
        `${names.join(', ')} would never run, because @Scheduled and @WhileLeading start with the application, and this module was loaded later. Move the method to a module that is not lazy. If another process runs the jobs, pass cronJobs: false to ZklModule`,
      );
  }

  #start(jobs: readonly Job[], elections: readonly Decorated<string>[]): void {
    this.#cancelReport?.();
    if (this.stopping.aborted) return;
    // If a shared client already has one of them, the shutdown must still close the earlier ones.
    for (const { name, options, fn } of jobs) this.#jobs.set(schedule(this.#client, name, options, fn), name);
    for (const { instance, wrapper, method, value } of elections) {
      const left = this.#leaderships.join(value, method.bind(instance));
      // The method may need its provider's hook in order to finish, so it is not awaited earlier.
      whenDestroyed(wrapper, () => Promise.race([left, this.#leaderships.close()]));
    }
  }

  /** Starts no more work, and resolves when the running jobs have finished or are overdue. */
  #stop(): Promise<unknown> {
    this.#cancelReport?.();
    if (this.#stopped !== undefined) return this.#stopped;
    this.#stoppedAtMs = performance.now();
    const graceMs = this.#graceMs;
    for (const [job, name] of this.#jobs)
      void new Work(this.#drain, { name: `The job ${name}` }).run(() => job.close({ graceMs }));
    this.#stopped = Promise.all([this.#drain.close(undefined, graceMs), this.#untilFunctionsEnd()]);
    void this.#leaderships.close();
    return this.#stopped;
  }

  /**
   * Spends the grace period on the functions that run now, because they need their providers. Later
   * ones do not count: Nest accepts requests until the providers are destroyed.
   */
  async #untilFunctionsEnd(): Promise<void> {
    const drain = drainOf(this.#client);
    const callers = drain.enclosing();
    const running = [...drain.tasks].filter((task) => !task.isOpenEnded && !callers.includes(task));
    while ((this.graceLeftMs ?? 0) > 0 && running.some((task) => drain.tasks.has(task))) await delay(GRACE_POLL_MS);
  }
}
