import { describeOptions, type OptionDescription } from './describe-options.js';

/** The variables of a process. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** ZKL_CONFIG names the file; the others are the command line's. */
const OTHER_VARIABLES: readonly string[] = [
  'ZKL_CONFIG',
  'ZKL_ENDPOINTS',
  'ZKL_HISTORY',
  'ZKL_SERVER_PROGRAM',
  'ZKL_CA_FILE',
  'ZKL_CERT_FILE',
  'ZKL_KEY_FILE',
  'ZKL_TOKEN_FILE',
  'ZKL_TOKEN',
];

/**
 * What Kubernetes sets in each pod for each Service, here for one whose name begins with `zkl`, and
 * what links of containers set: ZKL_PORT=tcp://10.96.3.7:7001, ZKL_SERVICE_HOST, and their like.
 */
const OF_A_SERVICE = /^ZKL_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?)$/;
const ADDRESS_OF_A_SERVICE = /^(?:tcp|udp|sctp):\/\//;

/**
 * The text that a variable gives for an option. Undefined for none: it is not set, or empty, or
 * Kubernetes' own.
 */
export function optionVariable(option: OptionDescription, environment: Environment): string | undefined {
  const value = environment[option.environment];
  if (value === undefined || isOfAService(option.environment, value)) return undefined;
  // Compose files and templates set what they have no value for to nothing. An empty list is a
  // value.
  return value.trim() === '' && option.kind !== 'list' ? undefined : value;
}

/**
 * A misspelt flag or key is refused. A variable cannot be: whoever starts the process may set some
 * for others.
 */
export function unknownVariables(environment: Environment): string[] {
  const known = new Set([...describeOptions().map((option) => option.environment), ...OTHER_VARIABLES]);
  return Object.entries(environment)
    .filter(([name, value]) => name.startsWith('ZKL_') && !known.has(name) && !isOfAService(name, value ?? ''))
    .map(([name]) => name);
}

function isOfAService(name: string, value: string): boolean {
  return OF_A_SERVICE.test(name) || (name.endsWith('_PORT') && ADDRESS_OF_A_SERVICE.test(value));
}
