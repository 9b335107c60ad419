/**
 * Validates a client's options and fills in the defaults, so that a mistake fails in `createClient`
 * with a clear message, and the rest of the client can trust its configuration.
 */

import { SESSION_TIMEOUT_MS_MAX } from '@zkl/wire';
import { requireEndpoint, type EndpointAddress } from '../../base/options/endpoint-address.ts';
import { TokenSource } from '../../transport/credentials/token-source.ts';
import type { ClientObserver } from './client-observer.ts';
import { CLIENT_BOUNDS, type ClientBounds } from '../../base/options/client-bounds.ts';
import type { ClientOptions } from '../../base/api/client-options.ts';
import { expandString, parseConnectionString, QUERY_NAMES } from '../../base/options/connection-string.ts';
import { requirePath } from '../../base/options/path.ts';
import { badArguments, flag, onlyKnown, describeValue, integerOption } from '../../base/options/validate.ts';
import { Diagnostics, type DefaultWarning } from './background-diagnostics.ts';
import { Drain, DRAIN_TIMEOUT_MS_DEFAULT } from '../work/shutdown-drain.ts';

/** The maximum number of configured endpoints. */
export const ENDPOINTS_MAX = 64;
const NAME_LENGTH_MAX = 128;
/** The default deadline of a call, in milliseconds. */
export const TIMEOUT_MS_DEFAULT = 10_000;
/** The longest deadline, in milliseconds: an hour. */
export const TIMEOUT_MS_MAX = 3_600_000;
/**
 * The maximum number of replies that the cluster keeps per client. It refuses writes beyond that.
 */
export const REPLIES_KEPT_MAX = 4_096;

/**
 * The default of `leaderAfterCalls` with TLS. Forwarding this many calls costs CPU time of the same
 * order as a handshake with the leader.
 */
const TLS_BUSY_CALLS = 32;

/** {@link ClientOptions}, validated, with the defaults. */
export interface ResolvedOptions {
  readonly endpoints: readonly EndpointAddress[];
  readonly timeoutMs: number;
  readonly attemptTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  /** The application has set `sessionTimeoutMs`. */
  readonly hasSessionTimeout: boolean;
  readonly server: number | undefined;
  readonly discover: boolean;
  readonly leaderAfterCalls: number;
  readonly monotonicReads: boolean;
  readonly writesInFlightMax: number;
  readonly writesQueuedMax: number;
  readonly readsInFlightMax: number;
  readonly readsQueuedMax: number;
  readonly messageBytesMax: number;
  readonly stream: boolean;
  /** Without a trailing slash; `''` if there is none. */
  readonly chroot: string;
  readonly name: string;
  readonly tokens: TokenSource | undefined;
  readonly bounds: ClientBounds;
  readonly diagnostics: Diagnostics;
  readonly drain: Drain;
  /** Equal for the clients of this process that see the same znodes. Undefined if unknown. */
  readonly namespace?: string | undefined;
  readonly observer?: ClientObserver | undefined;
}

/** The names of all options. */
const NAMES = ['endpoints', ...QUERY_NAMES, 'chroot', 'name', 'credentials', 'logger'];

/** The settings that differ between platforms. */
export interface ClientSurroundings {
  /** The default of the option `discover`. */
  readonly discover: boolean;
  /** The default of the option `name`. */
  readonly name?: string;
  /** Where warnings go without the option `logger`. Default: nowhere. */
  readonly defaultWarning?: DefaultWarning;
  /** The protocol for addresses without a scheme. Default: `http:`. */
  readonly protocol?: 'http:' | 'https:' | undefined;
  /** Why `zkl+srv://` is unavailable, and what to use instead. Undefined if it is available. */
  readonly noClusterNames?: { readonly reason: string; readonly hint: string } | undefined;
}

/**
 * Validates the argument of {@link createClient}.
 *
 * @throws {@link BadArgumentsError}
 */
export function resolveOptions(input: unknown, surroundings: ClientSurroundings): ResolvedOptions {
  const given = expandString(input, parseConnectionString);
  if (typeof given !== 'object' || given === null) {
    throw badArguments('createClient needs a connection string or options', "Example: 'zkl://127.0.0.1:7001'");
  }
  onlyKnown('createClient', given, NAMES);
  const options = given as Partial<Record<keyof ClientOptions, unknown>>;
  const server = options.server === undefined ? undefined : requireServerId('server', options.server);
  const discover = flag('discover', options.discover, surroundings.discover);
  if (server !== undefined && !discover) {
    throw badArguments(
      'The option server needs discover: true',
      'Enable discovery, which maps server ids to endpoints, or omit server',
    );
  }
  const writesInFlightMax = integerOption(
    'writesInFlightMax',
    options.writesInFlightMax,
    1,
    REPLIES_KEPT_MAX / 2,
    1_024,
  );
  const { noClusterNames, protocol } = surroundings;
  const endpoints = resolveEndpoints(options.endpoints, protocol);
  const srv = noClusterNames && endpoints.find(({ isClusterName }) => isClusterName);
  if (srv) throw badArguments(`${srv.address} cannot be used: ${noClusterNames.reason}`, noClusterNames.hint);
  const { name = surroundings.name ?? '' } = options;
  if (typeof name !== 'string' || name.length > NAME_LENGTH_MAX)
    throw badArguments(`Invalid name: ${describeValue(name)}`, `Pass at most ${NAME_LENGTH_MAX} characters`);
  const busyCalls = endpoints[0]?.url.startsWith('https:') === true ? TLS_BUSY_CALLS : 0;
  const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, TIMEOUT_MS_DEFAULT);
  const diagnostics = new Diagnostics(options.logger, timeoutMs, surroundings.defaultWarning);
  const drainTimeoutMs = integerOption(
    'drainTimeoutMs',
    options.drainTimeoutMs,
    0,
    TIMEOUT_MS_MAX,
    DRAIN_TIMEOUT_MS_DEFAULT,
  );
  return {
    endpoints,
    timeoutMs,
    attemptTimeoutMs: integerOption('attemptTimeoutMs', options.attemptTimeoutMs, 10, TIMEOUT_MS_MAX, 2_000),
    sessionTimeoutMs: integerOption('sessionTimeoutMs', options.sessionTimeoutMs, 1, SESSION_TIMEOUT_MS_MAX, 10_000),
    hasSessionTimeout: options.sessionTimeoutMs !== undefined,
    server,
    discover,
    leaderAfterCalls: integerOption('leaderAfterCalls', options.leaderAfterCalls, 0, 1_000_000, busyCalls),
    monotonicReads: flag('monotonicReads', options.monotonicReads, true),
    writesInFlightMax,
    writesQueuedMax: integerOption('writesQueuedMax', options.writesQueuedMax, 0, 1_048_576, 16_384),
    readsInFlightMax: integerOption('readsInFlightMax', options.readsInFlightMax, 1, 4_096, 1_024),
    readsQueuedMax: integerOption('readsQueuedMax', options.readsQueuedMax, 0, 1_048_576, 16_384),
    messageBytesMax: integerOption('messageBytesMax', options.messageBytesMax, 65_536, 268_435_456, 16_777_216),
    stream: flag('stream', options.stream, true),
    chroot: resolveChroot(options.chroot),
    name,
    tokens: options.credentials === undefined ? undefined : new TokenSource(options.credentials, endpoints),
    bounds: CLIENT_BOUNDS,
    diagnostics,
    drain: new Drain(diagnostics, drainTimeoutMs),
  };
}

/** @throws {@link BadArgumentsError} */
function resolveChroot(chroot: unknown): string {
  if (chroot === undefined) return '';
  const path = requirePath(chroot);
  return path === '/' ? '' : path;
}

/** A deadline in milliseconds. @throws {@link BadArgumentsError} */
export function requireTimeout(name: string, value: unknown, fallback: number): number {
  return integerOption(name, value, 1, TIMEOUT_MS_MAX, fallback);
}

/** The id of a server. @throws {@link BadArgumentsError} */
export function requireServerId(name: string, value: unknown): number {
  return integerOption(name, value, 1, 0xffff_ffff, 0);
}

function resolveEndpoints(endpoints: unknown, protocol?: 'http:' | 'https:'): readonly EndpointAddress[] {
  if (!Array.isArray(endpoints) || endpoints.length === 0 || endpoints.length > ENDPOINTS_MAX) {
    throw badArguments(
      `Invalid endpoints: ${describeValue(endpoints)}`,
      `Pass a string such as 'host:7001,host:7002', or an array of 1 to ${ENDPOINTS_MAX} addresses`,
    );
  }
  // Splitting an empty environment variable at commas yields one empty string.
  const parsed = endpoints.flatMap((endpoint: unknown, index) =>
    typeof endpoint === 'string' && endpoint.trim() === '' ? [] : requireEndpoint(endpoints, index, protocol),
  );
  if (parsed.length === 0)
    throw badArguments('endpoints names no server', `Pass 1 to ${ENDPOINTS_MAX} addresses, such as '127.0.0.1:7001'`);
  const distinct = new Map(parsed.map((endpoint) => [endpoint.url, endpoint]));
  return [...distinct.values()];
}
