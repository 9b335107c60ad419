/**
 * A server that only replicates: it writes each value to its disk and to its followers, and answers
 * with one byte when a majority has it. Arguments: file, bytes of a value, ports of the followers.
 */
import { once } from 'node:events';
import { constants, openSync, write, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

const FILE_BYTES = 32 * 2 ** 20;
const ACKNOWLEDGEMENT = Buffer.alloc(1);

const [file = '', size, ...ports] = process.argv.slice(2);
const valueBytes = Number(size);

// Like zkl's log: allocated in advance, opened with O_DSYNC, and written by the thread pool.
writeFileSync(file, Buffer.alloc(FILE_BYTES), { flush: true });
const descriptor = openSync(file, constants.O_RDWR | constants.O_DSYNC);
const followers = ports.map((port) => connect({ host: '127.0.0.1', port: Number(port), noDelay: true }));
await Promise.all(followers.map((follower) => once(follower, 'connect')));

function serve(client: Socket): void {
  /** The number of durable values: on this server, and then on each follower. */
  const durable = [0, ...followers.map(() => 0)];
  let received = 0;
  let answered = 0;
  const countDurable = (server: number, count: number): void => {
    durable[server] = (durable[server] ?? 0) + count;
    while (2 * durable.filter((total) => total > answered).length > durable.length) {
      answered += 1;
      client.write(ACKNOWLEDGEMENT);
    }
  };
  for (const [index, follower] of followers.entries()) {
    follower.on('data', (acknowledgements) => countDurable(index + 1, acknowledgements.length));
  }
  client.on('readable', () => {
    for (let value: Buffer | null; (value = client.read(valueBytes) as Buffer | null) !== null; received += 1) {
      for (const follower of followers) follower.write(value);
      write(descriptor, value, 0, valueBytes, (received * valueBytes) % (FILE_BYTES - valueBytes), (error) => {
        if (error) throw error;
        countDurable(0, 1);
      });
    }
  });
}

const server = createServer({ noDelay: true }, serve).listen(0, '127.0.0.1');
await once(server, 'listening');
console.log((server.address() as AddressInfo).port);
