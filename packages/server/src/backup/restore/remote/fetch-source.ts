import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { checkServerIdentity, connect, type SecureContext, type TLSSocket } from 'node:tls';
import { ServerError } from '../../../base/errors/server-error.ts';
import { parseAddress } from '../../../options/parse-member-addresses.ts';
import type { ServerOptions } from '../../../options/resolve-options.ts';
import type { Until } from '../../restore-point.ts';
import type { findSource } from '../find-source.ts';
import type { Source } from '../source-state.ts';
import { sourceCredentialsOf } from './source-credentials.ts';
import { decodeSource } from './source-stream.ts';

/** The other pod may still be starting, and DNS may have cached that it has no address. */
const CONNECT_WAIT_MS = 120_000;
const CONNECT_TIMEOUT_MS = 10_000;
const PAUSE_MS = 1_000;

/** Like `findSource`, but for a path that the `zkl-server serve-backups` at `address` reads. */
export function findSourceVia(address: string): typeof findSource {
  return (path, options, until) => Promise.resolve({ read: () => fetchSource(address, path, options, until) });
}

async function fetchSource(address: string, path: string, options: ServerOptions, until?: Until): Promise<Source> {
  const { secureContext, authorizations } = sourceCredentialsOf(options);
  const query = new URLSearchParams({ path, ...(until && { until: JSON.stringify(until) }) });
  let socket: TLSSocket | undefined;
  try {
    socket = await connectWithRetry(address, secureContext, options.ownAddress.host);
    const headers = { authorization: authorizations[0]! };
    const sent = request({ path: `/?${query.toString()}`, headers, createConnection: () => socket });
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      sent.on('response', resolve).on('error', reject).end();
    });
    if (response.statusCode === 200) return await decodeSource(response);
    const { code, message } = (await json(response)) as Pick<ServerError, 'code' | 'message'>;
    throw new ServerError(code, message);
  } catch (cause) {
    if (cause instanceof ServerError) throw cause;
    throw new ServerError(
      'CONFIGURATION',
      `cannot read the backups from ${address}: ${(cause as Error).message}. ` +
        'Read the log of that pod, and check that no NetworkPolicy blocks this one from it',
      { cause },
    );
  } finally {
    socket?.destroy();
  }
}

/** @param ownHost - The name to verify. Both sides have the certificate of the restored server. */
async function connectWithRetry(address: string, secureContext: SecureContext, ownHost: string): Promise<TLSSocket> {
  const { host, port } = parseAddress(address);
  const endMs = performance.now() + CONNECT_WAIT_MS;
  for (;;) {
    const socket = connect({
      host,
      port,
      secureContext,
      rejectUnauthorized: true,
      checkServerIdentity: (_, certificate) => checkServerIdentity(ownHost, certificate),
    });
    socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error('the connection timed out')));
    try {
      await once(socket, 'secureConnect');
      // Reading a large backup takes long, and nothing is sent meanwhile.
      return socket.setTimeout(0).setKeepAlive(true, CONNECT_TIMEOUT_MS);
    } catch (error) {
      const isUntrusted = Boolean(socket.authorizationError);
      if (isUntrusted || performance.now() > endMs) throw error;
    }
    await delay(PAUSE_MS);
  }
}
