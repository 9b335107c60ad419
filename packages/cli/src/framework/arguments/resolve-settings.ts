import type { NodeClientOptions } from '@zkl/client-sdk';
import { clientVariable } from '@zkl/client-sdk/internal/tools';
import { ACCESS_FILES, resolveCredentials, type CredentialOptions } from '../credentials.ts';
import type { Flag, Settings } from '../context.ts';
import * as parsers from './option-parsers.ts';
import type { GlobalOptions } from './parse-invocation.ts';

const CLUSTER_FLAGS = [
  { key: 'endpoints', flag: '--endpoints', variable: 'ZKL_ENDPOINTS' },
  { key: 'folder', flag: '--data-dir', variable: undefined },
  ...ACCESS_FILES,
] as const;

/**
 * Merges the flags, the connection string and the variables, in this order of precedence.
 * `--data-dir` has no variable: ZKL_DATA_DIR names a server's directory, which a command such as
 * `cluster destroy` must not touch.
 *
 * @throws UsageError
 */
export function toSettings(flags: GlobalOptions, variables: NodeJS.ProcessEnv): Settings {
  const text = flags.endpoints ?? clientVariable(variables, 'ZKL_ENDPOINTS');
  const parsed: Partial<NodeClientOptions> = text === undefined ? {} : parsers.endpoints(text);
  const { endpoints, server, timeoutMs, tls, credentials, ...clientOptions } = parsed;
  const query = { ...tls, ...credentials } as CredentialOptions;
  const given: GlobalOptions = { ...query, ...flags };
  const givenTimeoutMs = flags.timeout ?? timeoutMs;
  return {
    endpoints,
    folder: flags.folder,
    clusterFlags: CLUSTER_FLAGS.flatMap(({ key, flag }): Flag[] =>
      flags[key] === undefined ? [] : [[flag, flags[key]]],
    ),
    variableFlags: CLUSTER_FLAGS.flatMap(({ key, flag, variable }): Flag[] => {
      const value = variable && given[key] === undefined ? clientVariable(variables, variable) : undefined;
      return value === undefined ? [] : [[flag, value]];
    }),
    server: flags.server ?? server,
    timeoutMs: givenTimeoutMs ?? 10_000,
    givenTimeoutMs,
    access: resolveCredentials(flags, query, variables),
    clientOptions,
  };
}
