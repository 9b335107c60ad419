/**
 * Nest has no hook for the end of the start or the beginning of a shutdown. Nest 11 and 12 start
 * modules by descending distance from the root module, global ones first, and destroy them in the
 * opposite order. This file contains all that depends on that order.
 */
import { Module, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { DiscoveryService, LazyModuleLoader, ModulesContainer, type ModuleRef } from '@nestjs/core';
import { checkEachLoad } from './lazy-modules.ts';
import { Providers, type NestModule, type Wrapper } from './provider-discovery.ts';
import { SCHEDULES } from './scheduled.ts';
import { LEADERSHIP } from './while-leading.ts';

/** Work that runs only while the whole application does. */
interface Service {
  start(): void;
  stop(): Promise<unknown>;
  /** Gets the providers of modules that were loaded too late for `start`, and may refuse them. */
  checkLazy(providers: Providers): void;
}

/** Starts services after every other module's start hooks, and stops them before any other hook. */
class Lifecycle implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #services: Map<object, Service> = new Map();
  readonly #modules: ModulesContainer;
  /** The modules that existed when the services looked for their work. */
  #searched: ReadonlySet<NestModule> = new Set();

  constructor(modules: ModulesContainer, loader: LazyModuleLoader) {
    this.#modules = modules;
    checkEachLoad(loader, modules, (loaded) => this.#checkLazy(loaded));
    // Nest computes the distances before it creates providers, and sorts by them afterwards.
    for (const module of modules.values()) if (module.metatype === LifecycleModule) module.distance = -1;
  }

  /** Replaces the owner's earlier service, because a failed start can be repeated. */
  set(owner: object, service: Service): void {
    this.#services.set(owner, service);
    this.#searched = new Set(this.#modules.values());
  }

  onApplicationBootstrap(): void {
    // The module sets its service in a hook, and Nest calls no hooks in request scope.
    if (this.#services.size === 0) refuseBackgroundWork(new Providers(new DiscoveryService(this.#modules)));
    for (const service of this.#services.values()) service.start();
  }

  async onModuleDestroy(): Promise<void> {
    await Promise.all([...this.#services.values()].map((service) => service.stop()));
  }

  #checkLazy(loaded: readonly NestModule[]): void {
    const late = loaded.filter((module) => !this.#searched.has(module));
    for (const service of this.#services.values())
      service.checkLazy(new Providers(new DiscoveryService(this.#modules), late));
  }
}

/**
 * `ZklModule` must not inject the lifecycle: Nest 12 starts a module that a global module injects
 * from before that global module, whatever its distance.
 */
export function lifecycleOf(moduleRef: ModuleRef): Pick<Lifecycle, 'set'> {
  return moduleRef.get(Lifecycle, { strict: false });
}

function refuseBackgroundWork(providers: Providers): void {
  const names = [SCHEDULES, LEADERSHIP].flatMap((key) => providers.namesWith(key));
  if (names.length > 0)
    throw new Error(
      `${names.join(', ')} would never run, because the options of ZklModule are request-scoped. Inject only singletons in forRootAsync`,
    );
}

/** Separate from `ZklModule`, whose client must be closed after the hooks of other modules. */
export class LifecycleModule {}
Module({
  providers: [
    {
      provide: Lifecycle,
      inject: [ModulesContainer, LazyModuleLoader],
      useFactory: (modules: ModulesContainer, loader: LazyModuleLoader) => new Lifecycle(modules, loader),
    },
  ],
})(LifecycleModule);

/**
 * Makes Nest call and await `hook` together with the provider's `onModuleDestroy`. Does nothing for
 * a module class with such a method, which Nest calls alone.
 */
export function whenDestroyed(provider: Wrapper, hook: () => Promise<unknown>): void {
  const { host } = provider;
  if (host === undefined || (host.instance === provider.instance && 'onModuleDestroy' in host.instance)) return;
  const token = Symbol('a shutdown hook of @zkl/nestjs');
  host.addProvider({ provide: token, useValue: { onModuleDestroy: hook } });
  // Nest 12 destroys the providers of one module level by level, dependencies last.
  if ('hierarchyLevel' in provider)
    Reflect.set(host.getProviderByKey(token), 'hierarchyLevel', provider.hierarchyLevel);
}
