import { createSocket } from 'node:dgram';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer, Socket, type AddressInfo, type Server } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import { dialByName } from './dial-by-name.ts';

afterEach(() => vi.restoreAllMocks());

type OnSrv = (error: NodeJS.ErrnoException | null, records: dns.SrvRecord[]) => void;

/** Puts an answer in place of DNS. */
function answerSrv(error: NodeJS.ErrnoException | null, records: dns.SrvRecord[] = []): void {
  const answer = (_name: string, done: OnSrv): void => queueMicrotask(() => done(error, records));
  vi.spyOn(dns.Resolver.prototype, 'resolveSrv').mockImplementation(answer);
}

const dial = dialByName(() => new Socket());
const service = { host: '_zkl._tcp.crew.test', port: 80 };

/** A server that says at which address it was reached. */
async function listen(host: string, port = 0): Promise<Server> {
  const server = createServer((socket) => socket.end(String(socket.localAddress))).listen(port, host);
  await once(server, 'listening');
  return server;
}

// Other systems have one address on loopback.
it.runIf(process.platform === 'linux')(
  'goes to each address of a host in turn, and past one that is dead',
  async () => {
    const first = await listen('127.0.0.1');
    const { port } = first.address() as AddressInfo;
    const third = await listen('127.0.0.3', port);
    const addresses = ['127.0.0.1', '127.0.0.2', '127.0.0.3'].map((address) => ({ address, family: 4 }));
    const answer = (_host: string, _options: object, done: (error: null, found: object[]) => void): void =>
      queueMicrotask(() => done(null, addresses));
    vi.spyOn(dns, 'lookup').mockImplementation(answer as unknown as typeof dns.lookup);
    const reached = new Set<string>();
    for (let i = 0; i < 3; i += 1) {
      const [chunk] = (await once(dial({ host: 'several.test', port }), 'data')) as [Buffer];
      reached.add(chunk.toString());
    }
    expect([...reached].sort()).toEqual(['127.0.0.1', '127.0.0.3']);
    first.close();
    third.close();
  },
);

it('sends what was written before it was known where to', async () => {
  const server = createServer((socket) => socket.pipe(socket));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  answerSrv(null, [{ name: 'localhost', port: (server.address() as AddressInfo).port, priority: 0, weight: 0 }]);
  const connection = dial(service);
  connection.write(Buffer.from('early'));
  const [chunk] = (await once(connection, 'data')) as [Buffer];
  expect(chunk.toString()).toBe('early');
  connection.destroy();
  server.close();
});

it.each([
  [
    'nobody knows the name',
    Object.assign(new Error('querySrv ENOTFOUND'), { code: 'ENOTFOUND' }),
    [],
    'DNS has no SRV records for _zkl._tcp.crew.test (search domains do not apply',
  ],
  ['there is no such service', null, [{ name: '', port: 0, priority: 0, weight: 0 }], 'DNS has no SRV records'],
  ['DNS does not answer', Object.assign(new Error('timeout'), { code: 'ETIMEOUT' }), [], 'The DNS lookup of'],
])('breaks the connection when %s', async (_, error, records, reason) => {
  answerSrv(error, records);
  const [broken] = (await once(dial(service), 'error').catch((thrown: unknown) => [thrown])) as [Error];
  expect(broken.message).toContain(reason);
  expect(broken.message).toContain('_zkl._tcp.crew.test');
});

it('cancels an unanswered SRV query when the connection is closed', async () => {
  const silent = createSocket('udp4').bind(0, '127.0.0.1').unref();
  await once(silent, 'listening');
  vi.spyOn(dns, 'getServers').mockReturnValue([`127.0.0.1:${silent.address().port}`]);
  const cancel = vi.spyOn(dns.Resolver.prototype, 'cancel');
  const resolveSrv = vi.spyOn(dns.Resolver.prototype, 'resolveSrv');
  const connection = dial(service);
  await once(silent, 'message');
  await once(connection.destroy(), 'close');
  expect(cancel.mock.contexts).toContain(resolveSrv.mock.contexts[0]);
  silent.close();
});
