/** A program that closes a proxy just as it forwards the end of a stream, and must then exit. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { Random } from '../workload/random.ts';
import { LinkProxy } from './link-proxy.ts';
import { Path } from './path.ts';

const server = createServer((socket) => socket.on('error', () => undefined).resume());
await once(server.listen(0, '127.0.0.1'), 'listening');
const there = new Path(new Random(1));
const proxy = await LinkProxy.open(there, new Path(new Random(1)));
proxy.target = (server.address() as AddressInfo).port;

// The proxy draws a delay for the end of the client's stream, which is all that the client sends.
const forwarded = new Promise<void>((resolve) => {
  there.drawDelayMs = () => {
    resolve();
    return 0;
  };
});
connect(proxy.port, '127.0.0.1')
  .on('error', () => undefined)
  .end();
await forwarded;
await proxy.close();
server.unref();
