import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { RenderMetrics } from '../http/metrics-route.js';
import { targetOf } from '../http/request-target.js';
import type { Logger } from '../../base/logger.js';
import { formatAddress, type MemberAddress } from '../../options/members.js';
import { PortError, portErrorOf } from '../../base/port-error.js';

/** What the admin port asks its server at each request. */
export interface AdminSource {
  /** Undefined while the server is ready. */
  readonly whyNotReady: () => string | undefined;
  readonly metrics: RenderMetrics | undefined;
}

/** Beyond it the oldest connection goes: a probe that is turned away gets the server killed. */
const CONNECTIONS_MAX = 128;
const SILENCE_MS = 10_000;

/**
 * `/livez`, `/readyz` and `/metrics` over plain HTTP, for probes that can show no credentials. It
 * tells nothing of the data, and changes nothing.
 */
export class AdminPort {
  /** Where it listens; undefined before it does. */
  address: MemberAddress | undefined;
  readonly #source: () => AdminSource;
  readonly #logger: Logger;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #lastReason: string | undefined;

  constructor(source: () => AdminSource, logger: Logger) {
    this.#source = source;
    this.#logger = logger;
    this.#server = createServer((request, response) => this.#answer(request, response));
    this.#server.setTimeout(SILENCE_MS);
    this.#server.on('connection', (socket) => this.#admit(socket));
    // Such as EMFILE: it costs one connection.
    this.#server.on('error', () => undefined);
  }

  /** Rejects with a `PortError`, and may then be called again. */
  async listen({ host, port }: MemberAddress): Promise<void> {
    // Without a host Node.js takes `::`, or `0.0.0.0` on a machine without IPv6.
    this.#server.listen({ host: host === '*' || host === '::' ? undefined : host, port });
    await once(this.#server, 'listening').catch((cause: unknown) => {
      const { code, message } = portErrorOf(cause as NodeJS.ErrnoException, host, port);
      throw new PortError(code, `adminAddress: ${message}`, { cause });
    });
    const bound = this.#server.address() as AddressInfo;
    this.address = { host: bound.address, port: bound.port };
    const address = formatAddress(this.address);
    this.#logger.info({ event: 'admin_listening', address }, `health and metrics are on ${address}`);
  }

  async close(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = once(this.#server.close(), 'close');
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #admit(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    const [oldest = socket] = this.#sockets;
    if (this.#sockets.size > CONNECTIONS_MAX) this.#sockets.delete(oldest.destroy());
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return say(response.setHeader('allow', 'GET, HEAD'), 405, 'Use GET.');
    }
    const { metrics, whyNotReady } = this.#source();
    switch (targetOf(request).path) {
      case '/livez':
        return say(response, 200, 'ok');
      case '/readyz':
        return this.#answerReady(response, whyNotReady());
      case '/metrics':
        if (metrics === undefined) return say(response, 404, 'The option `metrics` is off.');
        return void metrics().then(
          ({ contentType, text }) => response.writeHead(200, { 'content-type': contentType }).end(text),
          () => say(response, 500, 'The metrics could not be collected.'),
        );
      default:
        return say(response, 404, 'This address has /livez, /readyz and /metrics.');
    }
  }

  /** Kubernetes shows only the status, so each new reason goes to the log too. */
  #answerReady(response: ServerResponse, reason: string | undefined): void {
    if (reason !== undefined && reason !== this.#lastReason) this.#logger.warn({ event: 'not_ready' }, reason);
    this.#lastReason = reason;
    say(response, reason === undefined ? 200 : 503, reason ?? 'ok');
  }
}

function say(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' });
  response.end(`${text}\n`);
}
