import { ConfigurableModuleBuilder, Logger, type ConfigurableModuleHost } from '@nestjs/common';
import { createClient, type Client, type NodeClientOptions } from '@zkl/client-sdk';
import { parseEndpoints } from '@zkl/client-sdk/internal';

/**
 * The options of the module: the argument of `createClient`, or an existing client. Without
 * `endpoints`, the client reads `ZKL_ENDPOINTS` and the other variables. An existing client is not
 * closed at application shutdown.
 */
export type ZklModuleOptions =
  | string
  | NodeClientOptions
  | Omit<NodeClientOptions, 'endpoints'>
  | { readonly client: Client };

/**
 * Nest's standard `forRoot` and `forRootAsync`, and the injection token of their options. The type
 * is explicit, because an installation from git emits declarations without Nest.
 */
export const configurable: ConfigurableModuleHost<ZklModuleOptions, 'forRoot', 'create'> =
  new ConfigurableModuleBuilder<ZklModuleOptions>({ moduleName: 'Zkl' }).setClassMethodName('forRoot').build();

/** Whether the application has passed a client of its own. */
export function hasClient(given: ZklModuleOptions): given is { readonly client: Client } {
  return isRecord(given) && 'client' in given;
}

/** The application's client, or a new one that reports to Nest's logger by default. */
export function clientFor(given: ZklModuleOptions): Client {
  if (hasClient(given)) return given.client;
  const options = (typeof given === 'string' ? parseEndpoints(given) : given) as NodeClientOptions;
  // `createClient` reports any other value, such as the undefined of a missing variable.
  return createClient(isRecord(options) ? { ...options, logger: options.logger ?? new Logger('ZklModule') } : options);
}

function isRecord(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
