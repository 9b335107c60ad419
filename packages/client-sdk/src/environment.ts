import { parseConnectionString, takeFromQuery } from './base/options/connection-string.js';

/** Where `zkl-server` listens by default. */
const DEFAULT_ENDPOINT = '127.0.0.1:7001';
/** The query parameters that the parser which is shared with browsers does not know. */
const NODE_QUERY = ['caFile', 'certFile', 'keyFile', 'serverName', 'tokenFile', 'clearText'];

/** Parses a connection string for Node.js. Its query overrides `defaults`. */
export function parseNodeString(text: string, defaults: Record<string, string | undefined> = {}): object {
  const { rest, taken } = takeFromQuery(text, NODE_QUERY);
  const { token, tokenFile, clearText: word, ...tls } = { ...defaults, ...taken };
  const clearText = word === 'true' || word === 'false' ? word === 'true' : word;
  const credentials = tokenFile === undefined ? { token, clearText } : { tokenFile, clearText };
  const ifAny = (values: object) => (Object.values(values).some((value) => value !== undefined) ? values : undefined);
  return { ...parseConnectionString(rest), tls: ifAny(tls), credentials: ifAny(credentials) };
}

/** Completes options from the variables of the `zkl` command. An empty one counts as unset. */
export function withEnvironment(options: object, environment: NodeJS.ProcessEnv): object {
  const get = (name: string): string | undefined => environment[`ZKL_${name}`]?.trim() || undefined;
  const tls = { caFile: get('CA_FILE'), certFile: get('CERT_FILE'), keyFile: get('KEY_FILE') };
  const text = get('ENDPOINTS') ?? DEFAULT_ENDPOINT;
  // Besides a connection string, `zkl` accepts a list of URLs.
  const urls = /^[^?]*https?:\/\/[^?]*/i.exec(text)?.[0];
  const defaults = { ...tls, tokenFile: get('TOKEN_FILE'), token: get('TOKEN') };
  return {
    ...parseNodeString(urls === undefined ? text : text.replace(urls, DEFAULT_ENDPOINT), defaults),
    ...(urls !== undefined && { endpoints: urls.split(',').map((url) => url.trim()) }),
    ...Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)),
  };
}
