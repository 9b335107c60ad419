/**
 * Serves the web console on loopback, and passes its calls to the cluster with this process's
 * credentials. Other local users and any web page can reach the port too, so every call needs a
 * secret. The printed link has only a one-time code for it, because a link may be visible in the
 * arguments of the browser's process.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Client } from '@zkl/client-sdk';
import { relayCall, respond, respondWithError } from './relay-call.ts';

/** Not `localhost`, for which another user could listen on the IPv6 address. */
const HOST = '127.0.0.1';

export interface ConsoleProxyOptions {
  /** 0 picks a free port. */
  readonly port: number;
  /** Receives the first link, and a new one each time that a browser has used the previous. */
  readonly onLink: (url: string) => void;
}

/** Resolves when the proxy listens. Disposing of it does not close the client. */
export async function startConsoleProxy(
  client: Client,
  { port, onLink }: ConsoleProxyOptions,
): Promise<AsyncDisposable> {
  const { serveConsole } = await import('@zkl/console');
  const { Relay, unauthorizedError } = await import('@zkl/client-sdk/internal/channels');
  // Importing node:http also loads Node.js's fetch, which would slow down every command.
  const { createServer } = await import('node:http');
  const relay = new Relay(client);
  const secret = randomText();
  let code = '';
  const server = createServer((request, response) => void serve(request, response).catch(() => response.destroy()));
  await once(server.listen(port, HOST), 'listening');
  const { host, origin } = new URL(`http://${HOST}:${(server.address() as AddressInfo).port}`);

  function issueLink(): void {
    code = randomText();
    onLink(`${origin}/console/#code=${code}`);
  }

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, headers, url = '' } = request;
    const path = url.split('?', 1)[0]!;
    if (headers.host !== host || (headers.origin ?? origin) !== origin)
      return respond(response, 403, 'text/plain', `zkl console serves only its own page, at ${origin}.`);
    if (method === 'GET' || method === 'HEAD') return serveConsole(path, request, response);
    const isLogin = path === '/console/login';
    if (!isEqual(headers.authorization ?? '', `Bearer ${isLogin ? code : secret}`))
      return respondWithError(response, 403, unauthorizedError('Open the link that zkl console has printed last'));
    if (!isLogin) return relayCall(relay, path, request, response);
    issueLink();
    return respond(response, 200, 'text/plain', secret);
  }

  issueLink();
  return {
    [Symbol.asyncDispose]: async () => {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

const randomText = (): string => randomBytes(24).toString('base64url');

/** Compares in constant time. */
function isEqual(a: string, b: string): boolean {
  const hash = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(hash(a), hash(b));
}
