import { fastify, type FastifyInstance, type InjectOptions } from 'fastify';

interface Exchange {
  readonly request: InjectOptions;
  readonly respond: (response: Response) => void;
}

/** HTTP without sockets, which simulate() does not allow. */
export class FakeNetwork {
  readonly #queues = new Map<string, Exchange[]>();

  /** A Fastify server that listens on this network. */
  fastify(origin: string): FastifyInstance {
    const app = fastify();
    const queue: Exchange[] = [];
    const running = new Set<Promise<void>>();
    let timer: NodeJS.Timeout;

    async function serve({ request, respond }: Exchange): Promise<void> {
      const { body, statusCode } = await app.inject(request);
      respond(new Response(body, { status: statusCode }));
    }

    const listen = async (): Promise<string> => {
      await app.ready();
      this.#queues.set(origin, queue);
      // The timer belongs to the simulated process, so the requests that it
      // starts are paused and killed with that process.
      timer = setInterval(() => {
        for (const exchange of queue.splice(0)) running.add(serve(exchange));
      }, 50);
      return origin;
    };

    app.addHook('preClose', async () => {
      this.#queues.delete(origin);
      clearInterval(timer);
      await Promise.all(running);
    });
    return Object.assign(app, { listen });
  }

  readonly fetch = (url: URL, init: RequestInit): Promise<Response> =>
    new Promise((respond, reject) => {
      const queue = this.#queues.get(url.origin);
      if (!queue) throw new Error('connection refused');
      const request = {
        method: init.method,
        url: url.pathname,
        headers: Object.fromEntries(new Headers(init.headers)),
        body: init.body,
      } as InjectOptions;
      queue.push({ request, respond });
      init.signal?.addEventListener('abort', () =>
        reject(new Error('timeout')),
      );
    });
}
