import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { RenderMetrics } from '../http/metrics-route.ts';
import { targetOf } from '../http/request-target.ts';
import { DescriptorReserve } from '../port/descriptor-reserve.ts';
import { oneAtATime } from '../port/pipelining.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { formatAddress, type MemberAddress } from '../../options/parse-member-addresses.ts';
import { PortError, portErrorOf } from '../../base/errors/port-error.ts';

/** The server state that the admin port reads for each request. */
export interface AdminSource {
  /** Returns the reason that `/readyz` reports, or undefined while the server is ready. */
  readonly whyNotReady: () => string | undefined;
  readonly metrics: RenderMetrics | undefined;
}

/**
 * Connection limit of the admin port. Above it the oldest connection is closed, not the newest,
 * because a rejected liveness probe gets the server killed.
 */
const CONNECTIONS_MAX = 128;
/** The same limit while the process is nearly out of file descriptors. */
const EVICTABLE_MAX = 3;
const IDLE_TIMEOUT_MS = 10_000;

/**
 * A separate plain HTTP port that serves `/livez`, `/readyz` and `/metrics`.
 *
 * The client port may require TLS and credentials, which Kubernetes probes and many metrics
 * scrapers cannot present. This port needs neither. That is safe because it exposes no znode data
 * and changes nothing.
 */
export class AdminPort {
  /** The bound address; undefined until `listen` has succeeded. */
  address: MemberAddress | undefined;
  readonly #source: () => AdminSource;
  readonly #logger: Logger;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #descriptors = new DescriptorReserve(EVICTABLE_MAX);
  #lastReason: string | undefined;

  constructor(source: () => AdminSource, logger: Logger) {
    this.#source = source;
    this.#logger = logger;
    this.#server = createServer(oneAtATime((request, response) => this.#answer(request, response)));
    this.#server.setTimeout(IDLE_TIMEOUT_MS);
    this.#server.on('connection', (socket) => this.#admit(socket));
    // An accept error such as EMFILE loses one connection. Without a listener it would crash the
    // process.
    this.#server.on('error', () => undefined);
  }

  /** Starts listening. Rejects with a `PortError`, after which it may be called again. */
  async listen({ host, port }: MemberAddress): Promise<void> {
    // Without a host, Node.js binds to `::`, or to `0.0.0.0` on a machine without IPv6.
    this.#server.listen({ host: host === '*' || host === '::' ? undefined : host, port, exclusive: true });
    await once(this.#server, 'listening').catch((cause: unknown) => {
      const { code, message } = portErrorOf(cause as NodeJS.ErrnoException, host, port);
      throw new PortError(code, `adminAddress: ${message}`, { cause });
    });
    const bound = this.#server.address() as AddressInfo;
    this.address = { host: bound.address, port: bound.port };
    const address = formatAddress(this.address);
    this.#logger.info({ event: 'admin_listening', address }, `serving health checks and metrics on ${address}`);
  }

  async close(): Promise<void> {
    if (!this.#server.listening) return;
    const closed = once(this.#server.close(), 'close');
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #admit(socket: Socket): void {
    if (!this.#descriptors.enter(socket)) return void socket.destroy();
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    const [oldest = socket] = this.#sockets;
    if (this.#sockets.size > CONNECTIONS_MAX) this.#sockets.delete(oldest.destroy());
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return sendText(response.setHeader('allow', 'GET, HEAD'), 405, 'Use GET.');
    }
    const { metrics, whyNotReady } = this.#source();
    switch (targetOf(request).path) {
      case '/livez':
        return sendText(response, 200, 'ok');
      case '/readyz':
        return this.#answerReady(response, whyNotReady());
      case '/metrics':
        if (metrics === undefined)
          return sendText(
            response,
            404,
            'Metrics are disabled by the option `metrics`, or this server has not joined its cluster yet.',
          );
        return void metrics().then(
          ({ contentType, text }) => response.writeHead(200, { 'content-type': contentType }).end(text),
          () => sendText(response, 500, 'The metrics could not be collected.'),
        );
      default:
        return sendText(response, 404, 'Not found. The admin port serves /livez, /readyz and /metrics.');
    }
  }

  /**
   * Responds to `/readyz`. Kubernetes shows only the HTTP status of a probe, so each new reason for
   * not being ready is also logged.
   */
  #answerReady(response: ServerResponse, reason: string | undefined): void {
    if (reason !== undefined && reason !== this.#lastReason) this.#logger.warn({ event: 'not_ready' }, reason);
    this.#lastReason = reason;
    sendText(response, reason === undefined ? 200 : 503, reason ?? 'ok');
  }
}

function sendText(response: ServerResponse, status: number, text: string): void {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'cache-control': 'no-store' });
  response.end(`${text}\n`);
}
