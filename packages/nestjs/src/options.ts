import { ConfigurableModuleBuilder, type ConfigurableModuleHost } from '@nestjs/common';
import type { Client, NodeClientOptions } from '@zkl/client-sdk';

/**
 * The options of the module: either the options of `createClient`, such as `endpoints`, or an
 * existing client. An existing client is not closed at application shutdown.
 */
export type ZklModuleOptions = NodeClientOptions | { readonly client: Client };

/**
 * Nest's standard `forRoot` and `forRootAsync`, and the injection token of their options. The type
 * is explicit, because an installation from git emits declarations without Nest.
 */
export const configurable: ConfigurableModuleHost<ZklModuleOptions, 'forRoot', 'create'> =
  new ConfigurableModuleBuilder<ZklModuleOptions>({ moduleName: 'Zkl' }).setClassMethodName('forRoot').build();
