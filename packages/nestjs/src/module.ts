import { Global, Module, type OnApplicationShutdown } from '@nestjs/common';
import { DiscoveryModule, DiscoveryService } from '@nestjs/core';
import { createClient, type Client } from '@zkl/client-sdk';
import { ZKL_CLIENT } from './client.js';
import { ClusterHealth } from './health.js';
import { Leaderships } from './leaderships.js';
import { configurable, type ZklModuleOptions } from './options.js';

/** Closes the client at shutdown, if the module created it. */
class OwnClient implements OnApplicationShutdown {
  readonly #client: Client | undefined;

  constructor(client: Client | undefined) {
    this.#client = client;
  }

  async onApplicationShutdown(): Promise<void> {
    await this.#client?.close();
  }
}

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
      useFactory: (given: ZklModuleOptions) => ('client' in given ? given.client : createClient(given)),
    },
    {
      provide: OwnClient,
      inject: [options, ZKL_CLIENT],
      useFactory: (given: ZklModuleOptions, client: Client) => new OwnClient('client' in given ? undefined : client),
    },
    {
      provide: Leaderships,
      inject: [ZKL_CLIENT, DiscoveryService],
      useFactory: (client: Client, discovery: DiscoveryService) => new Leaderships(client, discovery),
    },
    { provide: ClusterHealth, inject: [ZKL_CLIENT], useFactory: (client: Client) => new ClusterHealth(client) },
  ],
  exports: [ZKL_CLIENT, ClusterHealth],
})(ZklModule);
Global()(ZklModule);
