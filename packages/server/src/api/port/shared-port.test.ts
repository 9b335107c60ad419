import { afterEach, describe, expect, it } from 'vitest';
import { listenSharedPort } from './shared-port.ts';
import { PortError } from '../../base/errors/port-error.ts';
import { PEER_MAGIC } from '../../peer/frames/peer-magic.ts';
import { closeAll, dial, get1, get2, open, session, until } from '../../testing/test-port.ts';

afterEach(closeAll);

/** The byte after the magic tells that no TLS follows. */
const PEER_START = Buffer.concat([PEER_MAGIC, Buffer.from([0x40])]);

describe('one port for all protocols', () => {
  it('serves HTTP/1.1, HTTP/2 and peers beside each other', async () => {
    const { port, peers } = await open();
    const client = session(port);
    const peer = dial(port);
    peer.socket.write(Buffer.concat([PEER_MAGIC, Buffer.from('and more')]));
    const [one, two, again] = await Promise.all([get1(port, '/one'), get2(client, '/two'), get2(client, '/again')]);
    expect([one.body, two, again]).toEqual(['1.1 /one', '2.0 /two', '2.0 /again']);
    await until(() => peers.length === 1);
    expect(peers[0]?.head.toString('latin1')).toBe(`${PEER_MAGIC.toString('latin1')}and more`);
    expect(port.connections).toBeGreaterThanOrEqual(2);
  });

  it('tells them apart when they come byte by byte', async () => {
    const { port, peers } = await open();
    const http = dial(port);
    const peer = dial(port);
    http.socket.setNoDelay(true);
    peer.socket.setNoDelay(true);
    const text = Buffer.from('GET /slow HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n');
    for (let at = 0; at < text.length; at++) {
      http.socket.write(text.subarray(at, at + 1));
      if (at < PEER_START.length) peer.socket.write(PEER_START.subarray(at, at + 1));
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await until(() => http.closed() && peers.length === 1);
    expect(http.received()).toContain('1.1 /slow');
    expect(peers[0]?.head).toEqual(PEER_START);
  });

  it('tells a TLS hello that it speaks no TLS', async () => {
    const { port, refused } = await open();
    const client = dial(port);
    client.socket.write('\x16\x03\x01\x02\x00\x01');
    await until(() => client.closed());
    expect(client.received()).toContain('TLS is not enabled on this port');
    expect(refused).toEqual(['tls-failed']);
  });

  it('closes whatever speaks anything else', async () => {
    const { port, refused } = await open();
    const garbage = ['\x16\x02\x01\x02\x00\x01', '\x00\x00\x00\x2d', 'ruok', 'GETX / HTTP/1.1\r\n\r\n', '\x89ZKLPEEP'];
    const clients = garbage.map((bytes) => {
      const client = dial(port);
      client.socket.write(Buffer.from(bytes, 'latin1'));
      return client;
    });
    await until(() => clients.every((client) => client.closed()));
    expect(refused).toEqual(garbage.map(() => 'unknown-protocol'));
    expect(clients.map((client) => client.received())).toEqual(garbage.map(() => ''));
    await until(() => port.connections === 0);
  });

  it('closes an HTTP/2 preface that goes on wrongly, and stays up', async () => {
    const { port } = await open();
    const client = dial(port);
    client.socket.write('PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n');
    await until(() => client.closed());
    expect((await get1(port, '/still')).body).toBe('1.1 /still');
  });
});

describe('timeouts', () => {
  it('closes a connection that never says what it speaks', async () => {
    const { port, refused } = await open({ sniffTimeoutMs: 100 });
    const silent = dial(port);
    const slow = dial(port);
    slow.socket.write('PO');
    await until(() => silent.closed() && slow.closed());
    expect(refused).toEqual(['sniff-timeout', 'sniff-timeout']);
  });

  it('closes a request whose headers never end', async () => {
    const { port } = await open({ headersTimeoutMs: 100 });
    const client = dial(port);
    client.socket.write('GET / HTTP/1.1\r\nhost: a\r\nx: ');
    await until(() => client.closed());
    expect(client.received()).toContain('408 Request Timeout');
  });

  it('closes a request whose body never ends', async () => {
    const { port } = await open({ headersTimeoutMs: 100, requestTimeoutMs: 100 }, (request) => void request.resume());
    const client = dial(port);
    client.socket.write('POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 5\r\n\r\nab');
    await until(() => client.closed());
    expect(client.received()).toContain('408 Request Timeout');
  });

  it('closes an HTTP/1.1 connection between requests', { tags: 'slow' }, async () => {
    const { port } = await open({ keepAliveTimeoutMs: 100 });
    const client = dial(port);
    client.socket.write('GET /once HTTP/1.1\r\nhost: a\r\n\r\n');
    await until(() => client.closed());
    expect(client.received()).toContain('1.1 /once');
  });

  it('closes an HTTP/2 connection that sends no settings', async () => {
    const { port } = await open({ http2HandshakeTimeoutMs: 100 });
    const client = dial(port);
    client.socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    await until(() => client.closed());
  });

  it('closes an HTTP/2 connection without streams, and none with a stream', { tags: 'slow' }, async () => {
    const { port } = await open({ http2IdleTimeoutMs: 1_000 }, (request, response) => {
      if (request.url !== '/open') response.end();
    });
    const idle = session(port);
    const busy = session(port);
    const stream = busy.request({ ':path': '/open' });
    stream.on('error', () => undefined);
    await get2(idle, '/done');
    await until(() => idle.closed);
    expect(busy.closed).toBe(false);
    stream.close();
    await until(() => busy.closed);
  });
});

describe('caps', () => {
  it('refuses clients beyond the cap, and lets peers in', async () => {
    const { port, peers, refused } = await open({ connectionsMax: 2, connectionsReserved: 2 });
    const kept = [dial(port), dial(port)];
    for (const { socket } of kept) socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
    await until(() => kept.every((client) => client.received() !== ''));
    const one = dial(port);
    one.socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
    await until(() => one.closed());
    expect(one.received()).toContain('503 Service Unavailable');
    const two = dial(port);
    two.socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    await until(() => two.closed());
    const peer = dial(port);
    peer.socket.write(PEER_START);
    await until(() => peers.length === 1);
    expect(refused).toEqual(['too-many-connections', 'too-many-connections']);
    expect(kept.some((client) => client.closed())).toBe(false);
    kept[0]?.socket.destroy();
    await until(() => port.connections === 2);
    expect((await get1(port, '/again')).status).toBe(503);
    kept[1]?.socket.destroy();
    await until(() => port.connections === 1);
    expect((await get1(port, '/again')).status).toBe(200);
  });

  it('refuses more from one address', async () => {
    const { port, refused } = await open({ connectionsPerAddressMax: 1, connectionsReserved: 0 });
    const first = dial(port);
    first.socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
    await until(() => first.received() !== '');
    const second = dial(port);
    await until(() => second.closed());
    expect(refused).toEqual(['too-many-from-address']);
  });

  it('announces the maximum of streams, and windows that are large enough', async () => {
    const { port } = await open({ http2StreamsMax: 3 }, () => undefined);
    const client = session(port);
    await new Promise((resolve) => client.once('remoteSettings', resolve));
    expect(client.remoteSettings.maxConcurrentStreams).toBe(3);
    expect(client.remoteSettings.initialWindowSize).toBe(1024 * 1024);
  });

  it('refuses headers that are too large', async () => {
    const { port } = await open({ headerBytesMax: 2_048 });
    const client = dial(port);
    client.socket.write(`GET / HTTP/1.1\r\nhost: a\r\nx: ${'y'.repeat(4_096)}\r\n\r\n`);
    await until(() => client.closed());
    expect(client.received()).toContain('431');
  });

  it('takes a request timeout that is shorter than the one for headers', async () => {
    const { port } = await open({ requestTimeoutMs: 1_000, headersTimeoutMs: 5_000 });
    expect((await get1(port, '/')).status).toBe(200);
  });
});

describe('opening and closing', () => {
  it('says that the port is in use', async () => {
    const { port } = await open();
    const second = listenSharedPort({
      host: '127.0.0.1',
      port: port.address.port,
      limits: {},
      onHttp: () => undefined,
      onPeer: () => undefined,
    });
    await expect(second).rejects.toMatchObject({ name: 'PortError', code: 'PORT_IN_USE' });
  });

  it('says that the address is none of this machine', async () => {
    const options = { port: 0, limits: {}, onHttp: () => undefined, onPeer: () => undefined };
    await expect(listenSharedPort({ host: '192.0.2.1', ...options })).rejects.toMatchObject({
      code: 'ADDRESS_NOT_AVAILABLE',
    });
    await expect(listenSharedPort({ host: 'no-such-host.invalid', ...options })).rejects.toBeInstanceOf(PortError);
  });

  it('lets requests under way finish, and takes no new ones', async () => {
    const waiting: (() => void)[] = [];
    const { port } = await open({}, (_request, response) => void waiting.push(() => void response.end('finished')));
    const client = session(port);
    const answer = get2(client, '/slow');
    const goaway = new Promise((resolve) => client.once('goaway', resolve));
    const fresh = dial(port);
    await until(() => port.connections === 2 && waiting.length === 1);
    const closed = port.close({ graceMs: 10_000 });
    await goaway;
    await until(() => fresh.closed());
    await expect(get1(port, '/late')).rejects.toThrow();
    waiting[0]?.();
    expect(await answer).toBe('finished');
    await closed;
    expect(port.connections).toBe(0);
  });

  it('lets an HTTP/1.1 request finish, and closes its connection then', async () => {
    const waiting: (() => void)[] = [];
    const { port } = await open({}, (_request, response) => void waiting.push(() => void response.end('finished')));
    const client = dial(port);
    client.socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
    await until(() => waiting.length === 1);
    const closed = port.close({ graceMs: 10_000 });
    waiting[0]?.();
    await closed;
    await until(() => client.closed());
    expect(client.received()).toContain('finished');
  });

  it('destroys what is not finished in time', async () => {
    const waiting: unknown[] = [];
    const { port, peers } = await open({}, (_request, response) => void waiting.push(response));
    const one = dial(port);
    one.socket.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
    const two = get2(session(port), '/');
    const peer = dial(port);
    peer.socket.write(PEER_START);
    two.catch(() => undefined);
    await until(() => waiting.length === 2 && peers.length === 1);
    const beganMs = performance.now();
    await port.close({ graceMs: 100 });
    expect(performance.now() - beganMs).toBeGreaterThanOrEqual(99);
    await until(() => one.closed() && peer.closed());
    expect(port.connections).toBe(0);
  });
});
