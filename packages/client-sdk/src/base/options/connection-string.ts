import { mayHoldSecret } from '@zkl/wire/internal';
import type { ClientOptions } from '../api/client-options.ts';
import { nameAddress, parseEndpoint } from './endpoint-address.ts';
import { badArguments, describeValue } from './validate.ts';

/** The maximum length of a connection string. */
const CHARS_MAX = 16_384;

type Kind = 'number' | 'boolean';

/** The allowed query parameters and their types. */
const QUERY = new Map<string, Kind>(
  Object.entries({
    timeoutMs: 'number',
    attemptTimeoutMs: 'number',
    sessionTimeoutMs: 'number',
    drainTimeoutMs: 'number',
    server: 'number',
    discover: 'boolean',
    leaderAfterCalls: 'number',
    monotonicReads: 'boolean',
    writesInFlightMax: 'number',
    writesQueuedMax: 'number',
    readsInFlightMax: 'number',
    readsQueuedMax: 'number',
    messageBytesMax: 'number',
    stream: 'boolean',
  } satisfies Record<Exclude<keyof ClientOptions, 'endpoints' | 'chroot' | 'credentials' | 'name' | 'logger'>, Kind>),
);

/** The options that the query of a connection string can set. */
export const QUERY_NAMES: readonly string[] = [...QUERY.keys()];

/** Matches a comma that starts another server, as opposed to a comma within the chroot. */
const NEXT_SERVER = /,(?=\s*(?:\[[0-9a-fA-F:.]+\]|[^[\]:/,\s]+):\d{1,5}\s*(?:[,/]|$))/;

/** Matches a leading `user:password@host:port`. Any other `@` can be part of a path. */
const USER_INFO = /^(?:[\w+]+:\/\/)?[^:/?[]*:(?!\/\/|\d*\s*[,/?]).*@[^@/?]*:\d/s;
const WITHOUT_USER = 'Use host:port, without a user and password';

/**
 * Refuses a password before the text is split. It can contain the separators, and the error about
 * one part would then print a piece of it.
 *
 * @throws {@link BadArgumentsError}
 */
export function refusePassword(text: string): void {
  if (USER_INFO.test(text.trim())) throw badArguments(`${nameAddress([text])} is not an endpoint`, WITHOUT_USER);
}

/**
 * Parses `zkl://host:port,host:port/?timeoutMs=5000` into endpoints and options. `zkls://` enables
 * TLS, `zkl+srv://name` looks up the servers in DNS, and the default scheme is `zkl://`. The path
 * is the `chroot`, and is not URL-decoded. It follows the last server, or every server. White space
 * around a server is ignored.
 *
 * @throws {@link BadArgumentsError}
 */
export function parseConnectionString(text: string): Record<string, unknown> {
  const match =
    text.length > CHARS_MAX ? null : /^(?:(zkls?(?:\+srv)?):\/\/)?([^?#]*)(?:\?([^#]*))?$/i.exec(text.trim());
  const [, scheme = 'zkl', servers = '', query = ''] = match ?? [];
  if (match === null || servers.includes('://')) {
    throw badArguments(
      `${nameAddress([text])} is not a connection string`,
      'Use zkl://host:port,host:port/?option=value',
    );
  }
  refusePassword(text);
  const { endpoints, root } = parseServers(servers);
  if (endpoints.length === 0)
    throw badArguments('The connection string names no server', 'Use zkl://host:port,host:port');
  const before = { zkls: 'https://', 'zkl+srv': 'zkl+srv://', 'zkls+srv': 'zkls+srv://' }[scheme.toLowerCase()] ?? '';
  if (root.includes('@') && !before.includes('+srv')) {
    // A token with a slash reads as a server without a port, followed by a root.
    const index = endpoints.findIndex((each) => !/:\d+$/.test(each) && parseEndpoint(before + each) === undefined);
    if (index >= 0) throw badArguments(`Address ${index + 1} is not an endpoint`, WITHOUT_USER);
  }
  return {
    endpoints: endpoints.map((endpoint) => `${before}${endpoint}`),
    ...(root !== '' && { chroot: root }),
    ...parseQuery(query),
  };
}

/** Adds options to those of a connection string. Options that are set take precedence. */
export function overrideOptions(parsed: object, options: object): object {
  return { ...parsed, ...Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) };
}

/** Parses a connection string that is the argument of `createClient`, or its `endpoints`. */
export function expandString(input: unknown, parse: (text: string) => object): unknown {
  if (typeof input === 'string') return parse(input);
  const { endpoints, ...others } = Object(input) as { readonly endpoints?: unknown; tls?: unknown };
  if (typeof endpoints !== 'string') return input;
  const parsed: { readonly tls?: object } = parse(endpoints);
  // Without the query's `caFile`, the client would trust every public CA.
  if (parsed.tls && others.tls && typeof others.tls === 'object') others.tls = overrideOptions(parsed.tls, others.tls);
  return overrideOptions(parsed, others);
}

/** Parses the servers, and the chroot that follows the last one or every one. */
function parseServers(text: string): { readonly endpoints: readonly string[]; readonly root: string } {
  const slash = text.indexOf('/');
  // Before the first slash, every comma separates servers.
  const before = slash < 0 ? text : text.slice(0, slash);
  const parts = [...before.split(',').slice(0, -1), ...text.slice(before.lastIndexOf(',') + 1).split(NEXT_SERVER)];
  const servers = parts
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map((part) => {
      const at = part.indexOf('/');
      return at < 0 ? { endpoint: part, root: '' } : { endpoint: part.slice(0, at).trim(), root: part.slice(at) };
    });
  const roots = servers.map(({ root }) => (root === '/' ? '' : root));
  const root = roots.at(-1) ?? '';
  const isOnce = roots.slice(0, -1).every((other) => other === '');
  const other = isOnce ? undefined : roots.find((each) => each !== root);
  if (other !== undefined) {
    throw badArguments(
      `The connection string has different roots${text.includes('@') ? '' : `: ${describeValue(other)} and ${describeValue(root)}`}`,
      'Write the root once, after the last server',
    );
  }
  return { endpoints: servers.map(({ endpoint }) => endpoint).filter((endpoint) => endpoint !== ''), root };
}

function parseQuery(query: string): Record<string, number | boolean> {
  const options: Record<string, number | boolean> = {};
  for (const [name, value] of new URLSearchParams(query)) {
    const kind = QUERY.get(name);
    if (kind === undefined) {
      // The query may be a bare key, or the end of a password.
      const isQuoted = value !== '' && !query.includes('@') && !mayHoldSecret(name);
      throw badArguments(
        `The connection string has the unknown option ${isQuoted ? describeValue(name) : `at position ${Object.keys(options).length + 1}`}`,
        `Valid options: ${QUERY_NAMES.join(', ')}`,
      );
    }
    if (Object.hasOwn(options, name)) throw badArguments(`The connection string has the option ${name} twice`);
    options[name] = parseValue(name, kind, value);
  }
  return options;
}

/** Parses the value of a query parameter. @throws {@link BadArgumentsError} */
export function parseValue(name: string, kind: Kind, value: string): number | boolean {
  if (kind === 'number' && /^\d{1,15}$/.test(value)) return Number(value);
  if (kind === 'boolean' && /^(?:true|false)$/i.test(value)) return value.toLowerCase() === 'true';
  const expected = kind === 'number' ? 'an integer' : 'true or false';
  throw badArguments(
    `The connection string sets ${name} to ${mayHoldSecret(value) ? 'an invalid value' : describeValue(value)}`,
    `Use ${expected}`,
  );
}

/** Removes the named Node.js-only options from the query. @throws {@link BadArgumentsError} */
export function takeFromQuery(
  text: string,
  names: readonly string[],
): { readonly rest: string; readonly taken: Record<string, string> | undefined } {
  const [before = '', ...query] = text.trim().split('?');
  const values = new URLSearchParams(query.join('?'));
  const found = names.filter((name) => values.has(name));
  if (found.length === 0) return { rest: text, taken: undefined };
  const twice = found.find((name) => values.getAll(name).length > 1);
  if (twice !== undefined) throw badArguments(`The connection string has the option ${twice} twice`);
  const taken = Object.fromEntries(found.map((name) => [name, values.get(name) ?? '']));
  for (const name of found) values.delete(name);
  return { rest: values.size === 0 ? before : `${before}?${values.toString()}`, taken };
}
