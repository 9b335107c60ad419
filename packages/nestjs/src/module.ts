import { Global, Module, type DynamicModule } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService, HttpAdapterHost, ModuleRef } from '@nestjs/core';
import type { Client } from '@zkl/client-sdk';
import { BackgroundWork } from './background-work.ts';
import { ZKL_CLIENT } from './client-injection.ts';
import { ClusterHealth } from './health.ts';
import { KeepAlive } from './end-http-keep-alive.ts';
import { LifecycleModule } from './lifecycle.ts';
import { LockedCalls } from './locked-calls.ts';
import { clientFor, configurable, cronJobsOf, graceOf, hasClient, type ZklModuleOptions } from './options.ts';
import { checkSetupArguments } from '@zkl/client-sdk/internal';

/**
 * Provides a zkl client to the whole application. Import it once, in the root module.
 *
 * @example
 * ```ts
 * import { Module } from '@nestjs/common';
 * import { ZklModule } from '@zkl/nestjs';
 *
 * @Module({ imports: [ZklModule.forRoot()] })
 * class AppModule {}
 * ```
 */
export class ZklModule extends configurable.ConfigurableModuleClass {
  /** Takes what `createClient` takes: nothing, options or a connection string. Or `{ client }`. */
  static override forRoot(...given: [options?: ZklModuleOptions]): DynamicModule {
    // As in `createClient`, an explicit undefined is an error.
    // Nest awaits a promise, and `createClient` reports a value that is no object.
    const url = given[0] instanceof URL ? given[0] : undefined;
    checkSetupArguments('forRoot({ endpoints, ...options })', url, arguments[1]);
    return this.forRootAsync({ useFactory: () => (given.length === 0 ? {} : given[0]!) });
  }
}

const options = configurable.MODULE_OPTIONS_TOKEN;
Module({
  imports: [DiscoveryModule, LifecycleModule],
  providers: [
    { provide: ZKL_CLIENT, inject: [options], useFactory: clientFor },
    {
      provide: BackgroundWork,
      inject: [options, ZKL_CLIENT, DiscoveryService, ModuleRef],
      useFactory: (given: ZklModuleOptions, client: Client, discovery: DiscoveryService, moduleRef: ModuleRef) =>
        new BackgroundWork(client, discovery, moduleRef, cronJobsOf(given), graceOf(given)),
    },
    {
      provide: LockedCalls,
      inject: [options, ZKL_CLIENT, BackgroundWork],
      useFactory: (given: ZklModuleOptions, client: Client, shutdown: BackgroundWork) =>
        new LockedCalls(client, !hasClient(given), shutdown),
    },
    {
      provide: KeepAlive,
      inject: [{ token: HttpAdapterHost, optional: true }],
      useFactory: (host?: HttpAdapterHost) => new KeepAlive(host),
    },
    { provide: ClusterHealth, inject: [ZKL_CLIENT], useFactory: (client: Client) => new ClusterHealth(client) },
  ],
  exports: [ZKL_CLIENT, BackgroundWork, ClusterHealth, LockedCalls],
})(ZklModule);
Global()(ZklModule);
