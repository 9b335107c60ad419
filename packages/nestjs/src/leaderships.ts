import { setTimeout as delay } from 'node:timers/promises';
import { Logger, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { MetadataScanner, type DiscoveryService } from '@nestjs/core';
import type { Client } from '@zkl/client-sdk';
import { derivedSignal, diagnosticsOf, Drain, drainOf, Work } from '@zkl/client-sdk/internal';
import { leaderTerms, type Holding } from '@zkl/client-sdk/recipes/leader-election';
import { onAbort } from '@zkl/client-sdk/signals';
import { LEADERSHIP } from './while-leading.js';
import type { AnyMethod } from './wrap-method.js';

/**
 * How long an instance stays out of the election after its method failed, so that another instance
 * takes over.
 */
const PAUSE_MS = 1_000;

/** Runs the elections of all `@WhileLeading` methods, from application bootstrap to shutdown. */
export class Leaderships implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #client: Client;
  readonly #discovery: DiscoveryService;
  readonly #logger = new Logger('ZklModule');
  /** The elections stop before the client does, while their providers still exist. */
  readonly #drain: Drain;

  constructor(client: Client, discovery: DiscoveryService) {
    this.#client = client;
    this.#drain = new Drain(diagnosticsOf(client), drainOf(client).timeoutMs);
    this.#discovery = discovery;
  }

  onApplicationBootstrap(): void {
    const wrappers = [...this.#discovery.getProviders(), ...this.#discovery.getControllers()];
    const instances = new Set<object>();
    for (const wrapper of wrappers) {
      const instance = wrapper.instance as unknown;
      if (typeof instance !== 'object' || instance === null) continue;
      const names = electionsOf(instance).map(({ name }) => name);
      if (names.length === 0) continue;
      // In any other scope, `instance` is a placeholder whose constructor has not run.
      if (wrapper.isDependencyTreeStatic() && !wrapper.isTransient) instances.add(instance);
      else
        this.#logger.warn(
          `${names.join(', ')}: @WhileLeading is ignored, because ${String(wrapper.name)} is request-scoped or transient. Move the method to a singleton provider`,
        );
    }
    for (const instance of instances) {
      this.#stopWith(instance);
      for (const { name, method } of electionsOf(instance)) {
        const task = { name: `The method with @WhileLeading for ${name}` };
        if (this.#drain.closing.aborted) return;
        void new Work(this.#drain, task).run(() => this.#lead(name, (signal) => method.call(instance, signal)));
      }
    }
  }

  onModuleDestroy(): Promise<void> {
    return this.#drain.close();
  }

  /**
   * Stops the elections when Nest destroys this provider. Our own hook would be too late, because
   * Nest destroys global modules last. The provider's hook runs right after the abort, since the
   * method may need it to finish.
   */
  #stopWith(instance: Partial<OnModuleDestroy>): void {
    const own = instance.onModuleDestroy?.bind(instance);
    Reflect.defineProperty(instance, 'onModuleDestroy', {
      value: () => Promise.all([this.onModuleDestroy(), own?.()]),
      configurable: true,
      writable: true,
    });
  }

  async #lead(name: string, run: (signal: AbortSignal) => unknown): Promise<void> {
    const signal = this.#drain.closing;
    const path = `/leaders/${encodeURIComponent(name)}`;
    while (!signal.aborted) {
      try {
        for await (const term of leaderTerms(this.#client, path, { signal })) await this.#serve(term, run);
        return;
      } catch (error) {
        this.#logger.error(
          `${name}: this instance gave up leadership because its method failed: ${String(error)}`,
          error,
        );
        await delay(PAUSE_MS, undefined, { signal }).catch(() => undefined);
      }
    }
  }

  /** Runs the method for one term, and keeps the leadership after the method has returned. */
  async #serve(term: Holding, run: (signal: AbortSignal) => unknown): Promise<void> {
    const signal = derivedSignal(() => [term.signal, this.#drain.closing])();
    try {
      signal.throwIfAborted();
      await run(signal);
      await new Promise<void>((resolve) => void onAbort(signal, resolve));
    } catch (error) {
      // An error after the abort is just the method's way of stopping.
      if (!signal.aborted) throw error;
    }
  }
}

/** The `@WhileLeading` methods of an object, with the names of their elections. */
function electionsOf(instance: object): { readonly name: string; readonly method: AnyMethod }[] {
  return new MetadataScanner().getAllMethodNames(Object.getPrototypeOf(instance) as object).flatMap((key) => {
    const method = Reflect.get(instance, key) as AnyMethod;
    const name = Reflect.getMetadata(LEADERSHIP, method) as string | undefined;
    return name === undefined ? [] : [{ name, method }];
  });
}
