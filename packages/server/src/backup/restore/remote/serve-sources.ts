import { timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:net';
import { resolve, sep } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { TLSSocket } from 'node:tls';
import { ServerError } from '../../../base/errors/server-error.ts';
import type { ServerOptions } from '../../../options/resolve-options.ts';
import type { Until } from '../../restore-point.ts';
import { findSource } from '../find-source.ts';
import { reasonOf } from '../restore-checks.ts';
import type { Source } from '../source-state.ts';
import { sourceCredentialsOf } from './source-credentials.ts';
import { encodeSource } from './source-stream.ts';

const CONNECTIONS_MAX = 64;
/** Frees the connection of a caller that does not authenticate, or that has stopped reading. */
const SILENCE_MAX_MS = 60_000;

/** Serves the sources in a directory to restores, on the address in `options`. */
export async function serveSources(directory: string, options: ServerOptions): Promise<Server> {
  const { secureContext, authorizations } = sourceCredentialsOf(options);
  // One request at a time, because each holds a whole state in memory.
  let previous = Promise.resolve();
  const http = createHttpServer((request, response) => {
    const given = Buffer.from(request.headers.authorization ?? '');
    if (!authorizations.some((own) => own.length === given.length && timingSafeEqual(Buffer.from(own), given)))
      return refuse(response, 403, new ServerError('CONFIGURATION', 'the backups are served with another peer secret'));
    request.socket.setTimeout(0);
    previous = previous.then(() => respond(resolve(directory), options, request, response));
  }).setTimeout(SILENCE_MAX_MS);
  const server = createServer((socket) => {
    http.emit('connection', new TLSSocket(socket, { isServer: true, secureContext }));
  });
  server.maxConnections = CONNECTIONS_MAX;
  // Without a host, Node.js falls back to IPv4 where IPv6 is turned off.
  const host = options.host === '::' ? undefined : options.host;
  await once(server.listen({ host, port: options.port }), 'listening');
  return server;
}

async function respond(
  directory: string,
  options: ServerOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    const source = await read(directory, options, new URLSearchParams(request.url?.split('?')[1]));
    response.setTimeout(SILENCE_MAX_MS);
    await pipeline(encodeSource(source), response);
  } catch (error) {
    if (!response.headersSent) refuse(response, 400, reasonOf(error));
  }
}

async function read(directory: string, options: ServerOptions, query: URLSearchParams): Promise<Source> {
  const path = resolve(query.get('path') ?? '');
  if (!`${path}${sep}`.startsWith(`${directory}${sep}`))
    throw new ServerError('CONFIGURATION', `${path} is not in ${directory}, which has the backups`);
  const until = query.get('until');
  const found = await findSource(path, options, until === null ? undefined : (JSON.parse(until) as Until));
  return found.read().finally(() => found.release?.());
}

function refuse(response: ServerResponse, status: number, error: Pick<ServerError, 'code' | 'message'>): void {
  const body = JSON.stringify({ code: error.code, message: error.message });
  response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(body);
}
