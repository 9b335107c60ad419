import { inspect } from 'node:util';
import { ConfigurableModuleBuilder, Logger, type ConfigurableModuleHost } from '@nestjs/common';
import { createClient, type Client, type ClientInput, type NodeClientOptions } from '@zkl/client-sdk';
import { checkAdapter, graceMsOf, parseEndpoints } from '@zkl/client-sdk/internal';
import manifest from '../package.json' with { type: 'json' };

/**
 * The options of the module: the argument of `createClient`, or an existing client. Without
 * `endpoints`, the client reads `ZKL_ENDPOINTS` and the other variables. An existing client is not
 * closed at application shutdown.
 */
export type ZklModuleOptions =
  | string
  | ((ClientInput<NodeClientOptions> | Omit<NodeClientOptions, 'endpoints'> | { readonly client: Client }) & {
      /** Whether this process runs `@Scheduled` jobs, as in `ScheduleModule`. Default: true. */
      readonly cronJobs?: boolean | undefined;
      /**
       * How long a shutdown lets running jobs and lock holders continue, in milliseconds, as in
       * `client.close({ graceMs })`. Nest destroys no provider while they use this time.
       */
      readonly graceMs?: number | undefined;
    });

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
  checkAdapter(manifest, hasClient(given) ? given.client : undefined);
  if (hasClient(given)) return given.client;
  const options = (typeof given === 'string' ? parseEndpoints(given) : given) as NodeClientOptions;
  // `createClient` reports any other value, such as the undefined of a missing variable.
  if (!isRecord(options)) return createClient(options);
  const { cronJobs: _, graceMs: __, ...rest }: NodeClientOptions & { cronJobs?: unknown; graceMs?: unknown } = options;
  return createClient({ ...rest, logger: options.logger ?? new Logger('ZklModule') });
}

/** @throws if the option is not a boolean, such as the text of an environment variable. */
export function cronJobsOf(given: ZklModuleOptions): boolean | undefined {
  const cronJobs: unknown = isRecord(given) ? given.cronJobs : undefined;
  if (cronJobs === undefined || typeof cronJobs === 'boolean') return cronJobs;
  throw new TypeError(`Invalid cronJobs for ZklModule: ${inspect(cronJobs)}. Pass true or false`);
}

/** @throws {@link BadArgumentsError} if the option is invalid. */
export function graceOf(given: ZklModuleOptions): number | undefined {
  return isRecord(given) ? graceMsOf({ graceMs: given.graceMs }) : undefined;
}

function isRecord(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
