import { RESTARTS_AS_EXISTING_VARIABLE } from '../base/process/launcher-variables.ts';
import { describeOptions, variableOf, type OptionDescription } from './describe-options.ts';
import { hasFiles } from './path-content-and-identity.ts';
import { OptionError, type OptionProblem } from './option-error.ts';
import { similarName } from './similar-name.ts';

/** Environment variables, as in `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** A second name for ZKL_AUTH_POLICY_FILE. Ignoring it would leave the server open to everyone. */
export const POLICY_VARIABLE = 'ZKL_POLICY_FILE';

/** The variables of the client and of `zkl`, which may share a server's environment. */
const CLIENT_VARIABLES: readonly string[] = [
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
 * Variables that Kubernetes (and Docker links) inject for a Service whose name starts with `zkl`,
 * such as ZKL_SERVICE_HOST and ZKL_PORT=tcp://10.96.3.7:7001. They must not be read as options.
 */
const SERVICE_VARIABLE = /^ZKL_(?:\w+_)?(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?)$/;
/** A Docker link also copies the other container's name and its variables. */
const LINK_VARIABLE = /^ZKL_(?:\w+_)?(?:ENV_\w+=|NAME=\/)/;
const SERVICE_ADDRESS = /^(?:tcp|udp|sctp):\/\//;

/**
 * Returns the value of an option's environment variable, or undefined if the variable is unset,
 * empty, or was injected by Kubernetes for a Service.
 */
export function optionVariable(option: OptionDescription, environment: Environment): string | undefined {
  const name = variableOf(option.key);
  if (option.allowed === 'a path') return pathVariable(option.key, name, environment);
  const value = environment[name];
  if (value === undefined || isServiceVariable(name, value)) return undefined;
  // Compose files and templates set a variable to the empty string when they have no value for it,
  // so empty means unset. For a list option, it means the empty list.
  return value.trim() === '' && option.kind !== 'list' ? undefined : value;
}

/**
 * Returns the path in a variable, without the quotes and white space that some readers of env files
 * keep, such as `docker run --env-file`. Other values stay as they are: a secret may have quotes.
 * Throws an OptionError for the option `key` if the value holds more than a path.
 */
export function pathVariable(key: string, name: string, environment: Environment): string | undefined {
  const path = environment[name]?.trim().replace(/^(["'])(.*)\1$/s, '$2') ?? '';
  const problem = pathProblem(path);
  if (problem === undefined) return path || undefined;
  throw new OptionError([{ key, value: JSON.stringify(environment[name]), problem, allowed: undefined, origin: name }]);
}

function pathProblem(path: string): string | undefined {
  if (/^["']/.test(path)) return 'the path starts with a quote: write only the path, without quotes or a comment';
  // A directory whose name includes the comment may already hold data, which must still open.
  if (/(?:^|\s)#/.test(path) && !hasFiles(path))
    return 'the path ends in a comment: move the comment to its own line. To use this very path, pass it as a flag';
  return undefined;
}

/**
 * Returns the `ZKL_` variables that resemble no option, and so may be meant for another program.
 * Throws an OptionError for those that resemble one, because the server would run without it.
 */
export function checkVariables(environment: Environment): string[] {
  const options = [
    ...describeOptions().map(({ key }) => variableOf(key)),
    POLICY_VARIABLE,
    RESTARTS_AS_EXISTING_VARIABLE,
    'ZKL_CONFIG',
  ];
  const known = new Set([...options, ...CLIENT_VARIABLES]);
  const unknown = Object.entries(environment)
    .filter(([name, value = '']) => name.startsWith('ZKL_') && !known.has(name) && !isIgnored(name, value))
    .map(([name]) => name);
  const problems = unknown.flatMap((key): OptionProblem[] => {
    const meant = similarName(key, options);
    if (meant === undefined) return [];
    const problem = `there is no such option. Did you mean ${meant}? Correct the variable, or remove it from the server's environment`;
    return [{ key, value: undefined, problem, allowed: undefined, origin: undefined }];
  });
  if (problems.length > 0) throw new OptionError(problems);
  return unknown;
}

function isIgnored(name: string, value: string): boolean {
  return value.trim() === '' || isServiceVariable(name, value) || LINK_VARIABLE.test(`${name}=${value}`);
}

function isServiceVariable(name: string, value: string): boolean {
  return SERVICE_VARIABLE.test(name) || (name.endsWith('_PORT') && SERVICE_ADDRESS.test(value));
}
