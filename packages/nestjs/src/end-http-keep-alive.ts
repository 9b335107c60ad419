import type { Server } from 'node:http';
import type { BeforeApplicationShutdown } from '@nestjs/common';
import type { HttpAdapterHost } from '@nestjs/core';

/**
 * Ends HTTP keep-alive during a shutdown. Closing a server ends only the connections that are idle
 * at that moment, so a client that keeps using one would keep the application, and with it zkl's
 * client, from ever closing.
 */
export class KeepAlive implements BeforeApplicationShutdown {
  readonly #host: HttpAdapterHost | undefined;

  constructor(host: HttpAdapterHost | undefined) {
    this.#host = host;
  }

  beforeApplicationShutdown(): void {
    // An application context has no adapter, although the type says otherwise.
    const server = this.#host?.httpAdapter?.getHttpServer() as Server | undefined;
    server?.prependListener('request', (request, response) => {
      if (request.httpVersionMajor === 1) response.setHeader('connection', 'close');
    });
  }
}
