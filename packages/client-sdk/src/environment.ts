import {
  overrideOptions,
  parseConnectionString,
  parseValue,
  refusePassword,
  takeFromQuery,
} from './base/options/connection-string.ts';

/** Where `zkl-server` listens by default. */
const DEFAULT_ENDPOINT = '127.0.0.1:7001';
/** The query parameters that the parser which is shared with browsers does not know. */
const NODE_QUERY = ['caFile', 'certFile', 'keyFile', 'serverName', 'tokenFile', 'clearText'];

/** Parses a connection string for Node.js. Its query overrides `defaults`. */
export function parseNodeString(text: string, defaults: Record<string, string | undefined> = {}): object {
  const { rest, taken } = takeFromQuery(text, NODE_QUERY);
  const { token, tokenFile, clearText: word, ...tls } = { ...defaults, ...taken };
  const clearText = word === undefined ? undefined : parseValue('clearText', 'boolean', word);
  const credentials = tokenFile === undefined ? { token, clearText } : { tokenFile, clearText };
  const ifAny = (values: object) => (Object.values(values).some((value) => value !== undefined) ? values : undefined);
  return { ...parseConnectionString(rest), tls: ifAny(tls), credentials: ifAny(credentials) };
}

/** Matches a list whose entries have their own schemes, unlike those of a connection string. */
const URL_LIST = /https?:\/\/|,\s*zkls?\+srv:\/\/|^\s*zkls?\+srv:\/\/[^/,]*,[^/]*:\d/i;

/** Parses `ZKL_ENDPOINTS` or `--endpoints`: a connection string, or a list of URLs and a query. */
export function parseEndpoints(text: string, defaults?: Record<string, string | undefined>): object {
  const [servers = ''] = text.split('?');
  if (!URL_LIST.test(servers)) return parseNodeString(text, defaults);
  refusePassword(text);
  return {
    ...parseNodeString(DEFAULT_ENDPOINT + text.slice(servers.length), defaults),
    endpoints: servers.split(',').flatMap((url) => url.trim() || []),
  };
}

/**
 * Returns a client's variable, or undefined if it is empty. Some readers of env files keep the
 * quotes around a value, so they are removed, except from the token, which may be any text.
 */
export function clientVariable(
  environment: Readonly<Record<string, string | undefined>>,
  name: string,
): string | undefined {
  const value = environment[name]?.trim();
  return (name === 'ZKL_TOKEN' ? value : value?.replace(/^(["'])(.*)\1$/s, '$2')) || undefined;
}

/** Completes options from the variables that the `zkl` command reads too. */
export function withEnvironment(options: object, environment: NodeJS.ProcessEnv): object {
  const get = (name: string): string | undefined => clientVariable(environment, `ZKL_${name}`);
  const tls = { caFile: get('CA_FILE'), certFile: get('CERT_FILE'), keyFile: get('KEY_FILE') };
  const defaults = { ...tls, tokenFile: get('TOKEN_FILE'), token: get('TOKEN') };
  return overrideOptions(parseEndpoints(get('ENDPOINTS') ?? DEFAULT_ENDPOINT, defaults), options);
}
