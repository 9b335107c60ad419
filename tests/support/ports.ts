import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

/**
 * The range is below the ephemeral ports of outgoing connections (from 32,768) and below the ports
 * that `zkl cluster start` picks (from 15,000). It is above 10,080, which `fetch` blocks.
 */
const [PORT_MIN, PORT_END] = [10_100, 15_000];
const ATTEMPTS_MAX = 1_000;

/**
 * Reserves a TCP port on 127.0.0.1 until this process exits, so that a server can stop and restart
 * on it. The reservation is a UDP socket with the same number: other test processes cannot bind
 * that one, and the TCP port stays free.
 */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const port = randomInt(PORT_MIN, PORT_END);
    if ((await reserve(port)) && (await canListen(port))) return port;
  }
  throw new Error(`found no free port from ${PORT_MIN} to ${PORT_END}`);
}

/** Reserves `count` ports, as {@link freePort} does. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

/** A member list with the ids 1 to `size`, on reserved ports. */
export async function membersOf(size: number): Promise<Record<string, string>> {
  const ports = await freePorts(size);
  return Object.fromEntries(ports.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
}

function reserve(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref();
    socket.once('error', () => socket.close(() => resolve(false)));
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => resolve(true));
  });
}

function canListen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createServer((socket) => socket.destroy());
    probe.once('error', () => resolve(false));
    probe.listen(port, '127.0.0.1', () => probe.close(() => resolve(true)));
  });
}
