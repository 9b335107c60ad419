import type { Dial } from './channel/node/dial.js';
import { splitTls, toClientTls, type TlsOptions } from './channel/node/client-tls.js';
import { nodeChannels } from './channel/node/node-channel.js';
import type { Client } from './api/client.js';
import { NOT_ON_TCP } from './client/create-client-over.js';
import { ZklClient } from './client/zkl-client.js';
import type { ClientOptions } from './api/client-options.js';
import { splitCredentials, withTokenOfFile } from './credentials/token-file.js';
import { parseConnectionString } from './options/connection-string.js';
import { resolveOptions } from './options/resolve-options.js';
import { badArguments, show } from './options/validate.js';
import type { TelemetryOptions } from './api/telemetry-options.js';
import { splitTelemetry } from './telemetry/open-telemetry.js';

export * from './surface.js';
export type { TelemetryOptions };
export type { TlsOptions } from './channel/node/client-tls.js';
export type { Dial, DialedConnection } from './channel/node/dial.js';

/** What {@link createClient} is told in Node.js. */
export interface NodeClientOptions extends ClientOptions {
  /**
   * How to reach a server: used for every connection of the client. For tunnels, and for servers
   * within this process. Default: TCP.
   */
  readonly connect?: Dial | undefined;
  /**
   * Reach servers over TLS, and prove them by these certificates. Default: only those whose address
   * begins with `https://` or `zkls://`, proved by the authorities that Node.js knows. A connection
   * string has the same by their names: `zkls://host:7001/?caFile=ca.pem`.
   */
  readonly tls?: TlsOptions | undefined;
  /**
   * A tracer and a meter of OpenTelemetry, for calls and locks. In browsers take `createClient` of
   * `@zkl/client-sdk/web/telemetry`. Default: none.
   */
  readonly telemetry?: TelemetryOptions | undefined;
}

/**
 * Makes a client for Node.js. It connects when it is first used.
 *
 * @param input - Options, or a connection string: `zkl://host:port,host:port/?timeoutMs=5000`. The
 *   options of the query have the names and bounds of {@link ClientOptions}; `zkls://` is the same
 *   over TLS. `zkl+srv://name` names a cluster whose servers DNS tells, at each connection anew.
 * @throws {@link BadArgumentsError} when it is malformed.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 *
 * await using client = createClient({ endpoints: ['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003'] });
 * await client.create('/greeting', 'hello');
 * const { stat } = await client.get('/greeting');
 * await client.set('/greeting', 'hello again', { version: stat.version });
 * ```
 */
export function createClient(input: string | NodeClientOptions): Client {
  const { rest, observer } = splitTelemetry(input);
  const { connect, tls, options } = splitNode(rest);
  const noClusterNames = connect === undefined ? undefined : NOT_ON_TCP;
  const protocol = tls === undefined ? 'http:' : 'https:';
  const resolved = resolveOptions(options, { discover: true, noClusterNames, protocol });
  const clear = tls && resolved.endpoints.find(({ url }) => url.startsWith('http:'));
  if (clear !== undefined) {
    throw badArguments(
      `${clear.address} is a clear-text endpoint, but the option tls is set`,
      'Use https://, or omit tls',
    );
  }
  return new ZklClient({ ...resolved, observer }, nodeChannels(connect, tls));
}

/** What is of Node.js alone, and the rest. */
function splitNode(input: unknown) {
  if (typeof input === 'string') {
    const { rest: withTls, credentials } = splitCredentials(input);
    const { rest, tls } = splitTls(withTls);
    return { connect: undefined, tls: toClientTls(tls), options: { ...parseConnectionString(rest), credentials } };
  }
  if (typeof input !== 'object' || input === null) return { connect: undefined, tls: undefined, options: input };
  const { connect, tls, ...options } = input as NodeClientOptions;
  if (connect !== undefined && typeof connect !== 'function') {
    throw badArguments(`Invalid connect: ${show(connect)}`, 'Pass a function that opens a connection');
  }
  return { connect, tls: toClientTls(tls), options: { ...options, credentials: withTokenOfFile(options.credentials) } };
}
