import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { Cleanup } from '../support/cleanup.ts';

/** An order holds its lock this long, so that concurrent orders wait for it. */
const ORDER_MS = 100;

/** The process that made a call, and the version of its code. */
export interface Caller {
  readonly pid: number;
  readonly version: number;
}

/** The HTTP service that the applications call. A job runs until `finishJob` responds to it. */
export class Backend {
  readonly jobs: Caller[] = [];
  readonly leaders: Caller[] = [];
  #runningJob: ServerResponse | undefined;
  readonly #server = createServer((request, response) => {
    json(request).then(
      (caller) => this.#onCall(request.url, caller as Caller, response),
      () => response.destroy(),
    );
  });

  /** Resolves with the base URL. */
  async listen(cleanup: Cleanup): Promise<string> {
    // The timeout of an idle connection could coincide with its reuse, and fail that call.
    this.#server.keepAliveTimeout = 0;
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    cleanup.add(() => this.#server.close().closeAllConnections());
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  finishJob(): void {
    this.#runningJob?.end();
  }

  #onCall(path: string | undefined, caller: Caller, response: ServerResponse): void {
    if (path === '/report') {
      this.jobs.push(caller);
      this.#runningJob = response;
    } else if (path === '/leader') {
      this.leaders.push(caller);
      response.end();
    } else {
      setTimeout(() => response.end(), ORDER_MS);
    }
  }
}
