import type { OnApplicationBootstrap, OnModuleDestroy } from '@nestjs/common';
import type { DiscoveryService } from '@nestjs/core';
import type { Client, ScheduledJob } from '@zkl/client-sdk';
import { diagnosticsOf, Drain, drainOf, Work } from '@zkl/client-sdk/internal';
import { Leaderships } from './leaderships.js';
import { Providers } from './providers.js';
import { SCHEDULES, startJobs, type JobDefinition } from './scheduled.js';
import { LEADERSHIP } from './while-leading.js';

/**
 * Runs the `@Scheduled` and `@WhileLeading` methods, from application bootstrap until the shutdown
 * begins. They stop before the client does, while their providers still work.
 */
export class BackgroundWork implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #client: Client;
  readonly #discovery: DiscoveryService;
  readonly #leaderships: Leaderships;
  /** Limits the wait for the jobs, which `ScheduledJob.close` does not. */
  readonly #drain: Drain;
  #jobs: ReadonlyMap<ScheduledJob, string> = new Map();
  #stopped: Promise<void> | undefined;

  constructor(client: Client, discovery: DiscoveryService) {
    this.#client = client;
    this.#discovery = discovery;
    this.#leaderships = new Leaderships(client);
    this.#drain = new Drain(diagnosticsOf(client), drainOf(client).timeoutMs);
  }

  /** Aborted with `CLIENT_CLOSED` when the application begins to shut down. */
  get stopping(): AbortSignal {
    return this.#drain.closing;
  }

  onApplicationBootstrap(): void {
    if (this.stopping.aborted) return;
    const providers = new Providers(this.#discovery);
    this.#jobs = startJobs(this.#client, providers.methodsWith<JobDefinition[]>(SCHEDULES, '@Scheduled'));
    const elections = providers.methodsWith<string>(LEADERSHIP, '@WhileLeading');
    for (const { instance, method, value } of elections) this.#leaderships.join(value, method.bind(instance));
    const leaders = new Set(elections.map(({ instance }) => instance));
    for (const instance of providers.singletons)
      if (instance !== this) this.#stopBefore(instance, leaders.has(instance));
  }

  async onModuleDestroy(): Promise<void> {
    await Promise.all([this.#stop(), this.#leaderships.close()]);
  }

  /**
   * Nest has no hook for the beginning of a shutdown, and destroys global modules such as ours
   * last. So whichever provider it destroys first stops the work, and none is destroyed under a
   * running job. A leader's method may need its provider's hook to finish, so both run together.
   */
  #stopBefore(instance: Partial<OnModuleDestroy>, isLeader: boolean): void {
    const own = typeof instance.onModuleDestroy === 'function' ? instance.onModuleDestroy.bind(instance) : undefined;
    if (own === undefined && !isLeader) return;
    Reflect.defineProperty(instance, 'onModuleDestroy', {
      value: () => Promise.all([this.#stop().then(own), isLeader && this.#leaderships.close()]),
      configurable: true,
      writable: true,
    });
  }

  /** Starts no more work, and resolves when the running jobs have finished or are overdue. */
  #stop(): Promise<void> {
    if (this.#stopped !== undefined) return this.#stopped;
    for (const [job, name] of this.#jobs)
      void new Work(this.#drain, { name: `The job ${name}` }).run(() => job.close());
    this.#stopped = this.#drain.close();
    void this.#leaderships.close();
    return this.#stopped;
  }
}
