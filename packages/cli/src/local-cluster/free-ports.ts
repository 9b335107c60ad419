import { createServer, type Server } from 'node:net';
import { ClusterError } from './errors.ts';

/**
 * Ports are chosen below the ephemeral range (from 32,768 on Linux, 49,152 elsewhere). Otherwise an
 * outgoing connection could take a server's port between a kill and the restart.
 */
const PORT_MIN = 15_000;
const PORT_MAX = 32_000;
const ATTEMPTS_MAX = 500;

/** Whether `port` on `host` can be listened on at this moment. */
export async function isPortFree(host: string, port: number): Promise<boolean> {
  const server = await tryListen(host, port);
  await server?.[Symbol.asyncDispose]();
  return server !== undefined;
}

/**
 * Finds `count` distinct ports that are currently free. They are chosen at random, so that clusters
 * starting at the same time rarely collide. Another process may still take a port before it is
 * used.
 *
 * @param except - Ports to avoid.
 * @throws ClusterError NO_FREE_PORT if too few are found.
 */
export async function findFreePorts(host: string, count: number, except: readonly number[] = []): Promise<number[]> {
  const held = new Map<number, Server>();
  try {
    for (let attempt = 0; held.size < count; attempt += 1) {
      if (attempt === ATTEMPTS_MAX) {
        throw new ClusterError(
          'NO_FREE_PORT',
          `found only ${held.size} of ${count} free ports on ${host} between ${PORT_MIN} and ${PORT_MAX}`,
          'Stop other servers, or choose the ports with --port-base.',
        );
      }
      const port = PORT_MIN + Math.floor(Math.random() * (PORT_MAX - PORT_MIN));
      const server = held.has(port) || except.includes(port) ? undefined : await tryListen(host, port);
      if (server) held.set(port, server);
    }
    return [...held.keys()];
  } finally {
    await Promise.all([...held.values()].map((server) => server[Symbol.asyncDispose]()));
  }
}

function tryListen(host: string, port: number): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen({ host, port, exclusive: true }, () => resolve(server));
  });
}
