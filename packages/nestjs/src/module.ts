import { Global, Logger, Module } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService } from '@nestjs/core';
import { createClient, type Client } from '@zkl/client-sdk';
import { ZKL_CLIENT } from './client.js';
import { ClusterHealth } from './health.js';
import { Leaderships } from './leaderships.js';
import { LockedCalls } from './locked-calls.js';
import { configurable, type ZklModuleOptions } from './options.js';

/**
 * Provides a zkl client to the whole application. Import it once, in the root module.
 *
 * @example
 * ```ts
 * import { Module } from '@nestjs/common';
 * import { ZklModule } from '@zkl/nestjs';
 *
 * @Module({ imports: [ZklModule.forRoot({ endpoints: ['127.0.0.1:7001'] })] })
 * class AppModule {}
 * ```
 */
export class ZklModule extends configurable.ConfigurableModuleClass {}

const options = configurable.MODULE_OPTIONS_TOKEN;
Module({
  imports: [DiscoveryModule],
  providers: [
    {
      provide: ZKL_CLIENT,
      inject: [options],
      useFactory: (given: ZklModuleOptions) =>
        'client' in given ? given.client : createClient({ ...given, logger: given.logger ?? new Logger('ZklModule') }),
    },
    {
      provide: LockedCalls,
      inject: [options, ZKL_CLIENT],
      useFactory: (given: ZklModuleOptions, client: Client) => new LockedCalls(client, !('client' in given)),
    },
    {
      provide: Leaderships,
      inject: [ZKL_CLIENT, DiscoveryService],
      useFactory: (client: Client, discovery: DiscoveryService) => new Leaderships(client, discovery),
    },
    { provide: ClusterHealth, inject: [ZKL_CLIENT], useFactory: (client: Client) => new ClusterHealth(client) },
  ],
  exports: [ZKL_CLIENT, ClusterHealth, LockedCalls],
})(ZklModule);
Global()(ZklModule);
