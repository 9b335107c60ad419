import { X509Certificate } from 'node:crypto';
import dns from 'node:dns';
import { once } from 'node:events';
import { copyFile, readdir, readFile, writeFile } from 'node:fs/promises';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { createClient as createRpcClient } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { createClient, type NodeClientOptions } from '@zkl/client-sdk';
import { RegisterService } from '@zkl/protocol';
import type { CreateServerOptions } from '@zkl/server';
import { readOverview } from '@zkl/client-sdk/internal/facts';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { DirectPort } from '../../packages/server/src/api/direct/direct-port.ts';
import { PEER_MAGIC } from '../../packages/server/src/peer/frames/peer-magic.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { ServerLog } from '../support/server-log.ts';
import { endOf, zklServer } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import {
  answerTo,
  GET_METRICS,
  handshake,
  newAuthority,
  outcomeOf,
  pemsOf,
  renew,
  trust,
  type Files,
} from './support.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

const [ours, other] = [await newAuthority(cleanup), await newAuthority(cleanup)];
const { caFile } = ours;
const billing = await ours.client();

async function start(tls: CreateServerOptions['tls'] = {}, more: CreateServerOptions = {}) {
  const log = new ServerLog();
  const { server } = await startServer(cleanup, { tls: { mode: 'required', ...tls }, logger: log, ...more });
  const { port } = server.address;
  return { server, log, port, endpoints: [`127.0.0.1:${port}`] };
}

/** Returns the outcome of a read by a new client. A timeout would show as "Not served within". */
async function read(endpoints: readonly string[], tls?: NodeClientOptions['tls']): Promise<string> {
  await using client = createClient({ endpoints, tls, timeoutMs: PATIENCE_MS });
  return await outcomeOf(client.get('/'));
}

async function serialAt(port: number): Promise<string> {
  const socket = await handshake(port, { caFile });
  const { serialNumber } = socket.getPeerCertificate();
  socket.destroy();
  return serialNumber;
}

const open = await start(await ours.server(['127.0.0.1', 'localhost', 'crew.test']));
const mutual = await start({ ...(await ours.server()), clientCertificates: 'required' });

describe('a port with TLS', () => {
  it('a server logs no failure for a handshake that its own shutdown interrupts', async () => {
    const { server, log, port } = await start(await ours.server());
    const socket = connect(port, '127.0.0.1').on('error', () => undefined);
    // The server's reply never reaches the TLS client, so the handshake stays unfinished.
    const oneWay = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _, done) => void socket.write(chunk, done),
    });
    const client = connectTls({ socket: oneWay });
    await once(socket, 'data');
    await server.stop();
    client.destroy();
    expect(log.events('tls_failed')).toEqual([]);
  });

  it('a TLS port serves the SDK over a direct connection, with sessions and large values', async () => {
    const direct = vi.spyOn(DirectPort.prototype, 'accept');
    await using client = createClient(`zkls://localhost:${open.port}/?caFile=${caFile}&timeoutMs=${PATIENCE_MS}`);
    await using session = await client.session();
    const value = Buffer.alloc(1_000_000, 'abcdefg');
    await session.create('/large', value, { mode: 'ephemeral' });
    const { data, stat } = await client.get('/large');
    expect([value.equals(data!), stat.ephemeralOwner]).toEqual([true, session.id]);
    expect(direct.mock.calls[0]?.[0]).toHaveProperty('alpnProtocol', 'zkl');
  });

  it.each([
    ['gRPC', createGrpcTransport, '2'],
    ['Connect', createConnectTransport, '2'],
    ['Connect', createConnectTransport, '1.1'],
    ['gRPC-Web', createGrpcWebTransport, '1.1'],
  ] as const)(
    'a port that requires client certificates serves %s only to a trusted certificate (%#)',
    async (_, transport, httpVersion) => {
      const registerOf = (files: Partial<Files>) => {
        const options = {
          baseUrl: `https://127.0.0.1:${mutual.port}`,
          httpVersion,
          nodeOptions: pemsOf({ ...files, caFile }),
        };
        return createRpcClient(RegisterService, transport(options));
      };
      const trusted = registerOf(billing);
      await trusted.write({ value: Buffer.from('trusted') });
      for (const files of [{}, await other.client()])
        expect(await outcomeOf(registerOf(files).write({ value: Buffer.from('refused') }))).toContain('ConnectError');
      expect(new TextDecoder().decode((await trusted.read({})).value)).toBe('trusted');
    },
  );

  it('a TLS port tells plaintext clients of each protocol which URL scheme to use', async () => {
    expect(await read(open.endpoints)).toContain('use zkls:// instead of zkl://');
    for (const credentials of [undefined, { token: 'any' }]) {
      await using client = createClient({ endpoints: open.endpoints, credentials, timeoutMs: PATIENCE_MS });
      expect(await client.cluster.statusAll()).toMatchObject([{ error: { code: 'BAD_ARGUMENTS' } }]);
    }
    const url = `http://127.0.0.1:${open.port}`;
    expect(await (await fetch(url)).text()).toContain('https://');
    const [, , words] = (await once(
      connectHttp2(url).on('error', () => undefined),
      'goaway',
    )) as unknown[];
    expect(String(words)).toContain('zkls://');
  });

  it('a TLS port refuses HTTP/2 without ALPN, nested TLS, and the peer protocol on a client connection', async () => {
    const answer = async (bytes: string | Buffer): Promise<string> =>
      answerTo(await handshake(open.port, billing), bytes);
    expect(await answer('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')).toContain('needs ALPN');
    expect(await answer('\x16\x03\x01\x00\x01\x01')).toBe('');
    expect(await answer(Buffer.concat([PEER_MAGIC, Buffer.alloc(64, 0xff)]))).toBe('');
  });

  it('a TLS port serves no client request on a peer connection', async () => {
    const socket = connect(open.port, '127.0.0.1');
    await new Promise((resolve) => socket.write(PEER_MAGIC, resolve));
    expect(await answerTo(await handshake(open.port, billing, { socket }), GET_METRICS)).toBe('');
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'a TLS port resumes no %s session (nodejs/node 35317)',
    async (maxVersion) => {
      const first = await handshake(mutual.port, { caFile }, { maxVersion });
      let session: Buffer | undefined = first.getSession();
      first.on('session', (given: Buffer) => (session = given));
      expect(await answerTo(first, GET_METRICS)).toContain('403 Forbidden');
      const second = await handshake(mutual.port, { caFile }, { maxVersion, session });
      expect(second.isSessionReused()).toBe(false);
      expect(await answerTo(second, GET_METRICS)).toContain('presented no certificate');
    },
  );

  it('a TLS port tells a client what is wrong with its certificate', async () => {
    expect(await read(mutual.endpoints, billing)).toBe('served');
    expect(await read(mutual.endpoints, { caFile })).toMatch(/^CREDENTIALS_REFUSED: .*presented no certificate/);
    for (const { endpoints } of [mutual, open]) {
      expect(await read(endpoints, { ...(await other.client()), caFile })).toMatch(
        /^CREDENTIALS_REFUSED: .*tls\.caFile/,
      );
      expect(await read(endpoints, await ours.client('zkl:old', -1))).toMatch(/^CREDENTIALS_REFUSED: .*has expired/);
    }
    {
      await using client = createClient({ endpoints: mutual.endpoints, tls: billing });
      const { reports } = await readOverview(client, {});
      expect(reports[0]?.diagnostics?.refusedCredentials?.count).toBeGreaterThanOrEqual(2);
    }
    await until('all to be counted out', () => open.server.connections === 0);
  });
});

describe('the SDK', () => {
  it('the SDK fails a call immediately with TLS_FAILED, and suggests the fix', async () => {
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    const failsWith = async (words: string, ...to: Parameters<typeof read>): Promise<void> =>
      expect(await read(...to)).toMatch(new RegExp(`^TLS_FAILED: TLS failed with .*${words}`));
    await failsWith('caFile is missing', [...open.endpoints, ...mutual.endpoints], {});
    await failsWith('contains a different CA', open.endpoints, { caFile: other.caFile });
    await failsWith('DNS:localhost.*not for db1.example', open.endpoints, { caFile, serverName: 'db1.example' });
    await failsWith('has expired', (await start(await ours.server(undefined, -1))).endpoints, { caFile });
    await failsWith('presents a client certificate', (await start(await ours.client('127.0.0.1'))).endpoints, {
      caFile,
    });
    await failsWith('does not use TLS: use zkl://', (await start({ mode: 'off' })).endpoints, { caFile });
    await using client = createClient({ endpoints: open.endpoints, tls: {}, timeoutMs: PATIENCE_MS });
    for (const call of [() => client.cluster.members(), () => client.session(), () => client.set('/', 'x')])
      expect(await outcomeOf(call())).toMatch(/^TLS_FAILED: TLS failed with/);
  });

  it('the SDK retries an unreachable server although TLS fails with another one, and uses HTTP/2 with a proxy', async () => {
    const behind = await start({ mode: 'off' });
    let connections = 0;
    const proxy = createTlsServer({ ...pemsOf(await other.server()), ALPNProtocols: ['h2'] }, (socket) => {
      socket.on('error', () => undefined);
      if ((connections += 1) < 3) socket.destroy();
      else socket.pipe(connect(behind.port, '127.0.0.1').on('error', () => undefined)).pipe(socket);
    }).listen(0, '127.0.0.1');
    cleanup.add(() => proxy.close());
    await once(proxy, 'listening');
    const endpoints = [...open.endpoints, `127.0.0.1:${(proxy.address() as AddressInfo).port}`];
    await using client = createClient({
      endpoints,
      tls: { caFile: other.caFile },
      discover: false,
      timeoutMs: PATIENCE_MS,
    });
    expect(await outcomeOf(client.create('/by-proxy'))).toBe('served');
    expect(connections).toBeGreaterThanOrEqual(3);
  });

  it("the calls of a session wait while the server's certificate is briefly invalid", async () => {
    const files = await ours.server();
    const { server, endpoints, log } = await start(files);
    const sockets: Socket[] = [];
    const dial = (to: { host: string; port: number }): Socket => sockets[sockets.push(connect(to)) - 1]!;
    await using client = createClient({ endpoints, tls: { caFile }, connect: dial, timeoutMs: PATIENCE_MS });
    await using session = await client.session({ timeoutMs: PATIENCE_MS });
    await renew(files, await other.server());
    await server.reload();
    for (const socket of sockets.splice(0)) socket.destroy();
    const outcome = outcomeOf(session.create('/patient'));
    await log.untilMessage('tls_failed');
    await until('several tries', () => sockets.length > 2);
    await renew(files, await ours.server());
    await server.reload();
    expect(await outcome).toBe('served');
  });

  it("with zkls+srv://, the SDK verifies the certificate against the cluster's name, not the SRV target", async () => {
    const records = [{ name: 'localhost', port: open.port, priority: 0, weight: 0 }];
    vi.spyOn(dns.Resolver.prototype, 'resolveSrv').mockImplementation((_, done) =>
      queueMicrotask(() => done(null, records)),
    );
    await using client = createClient(`zkls+srv://crew.test/?caFile=${caFile}&timeoutMs=${PATIENCE_MS}`);
    expect(await outcomeOf(client.get('/'))).toBe('served');
    expect(await read(['zkls+srv://other.test'], { caFile })).toMatch(/^TLS_FAILED: .*not for other\.test/);
  });

  it('the SDK rejects an empty caFile, and keeps its old certificate while a new one is only half installed', async () => {
    const tls = await ours.client();
    await using client = createClient({ endpoints: mutual.endpoints, tls, timeoutMs: PATIENCE_MS });
    await copyFile(billing.certFile, tls.certFile);
    expect(await outcomeOf(client.get('/'))).toBe('served');
    const swapped = { certFile: tls.keyFile, keyFile: tls.certFile };
    expect(() => createClient({ endpoints: open.endpoints, tls: swapped })).toThrow('swapped?');
    await trust(tls);
    expect(() => createClient({ endpoints: open.endpoints, tls })).toThrow('contains no PEM-encoded certificate');
  });
});

describe('the certificate files of a server', () => {
  it('servers and clients read PEM files in Windows encoding (UTF-16, CRLF)', async () => {
    const files = await ours.server();
    for (const file of [files.caFile, files.certFile, files.keyFile])
      await writeFile(file, `\ufeff${(await readFile(file, 'utf8')).replaceAll('\n', '\r\n')}`, 'utf16le');
    expect(await read((await start(files)).endpoints, files)).toBe('served');
  });

  it('servers and clients read PEM files that were concatenated without final newlines', async () => {
    const { certFile, keyFile, caFile: bundle } = await ours.server();
    const concatenate = async (to: string, ...files: string[]): Promise<void> =>
      writeFile(
        to,
        (await Promise.all(files.map((file) => readFile(file, 'utf8')))).map((text) => text.trim()).join(''),
      );
    await concatenate(bundle, other.caFile, caFile);
    await concatenate(keyFile, keyFile, certFile, caFile);
    const files = { caFile: bundle, certFile: keyFile, keyFile };
    const { endpoints } = await start({ ...files, clientCertificates: 'required' });
    expect(await read(endpoints, files)).toBe('served');
    await concatenate(certFile, caFile, certFile);
    expect(() => createClient({ endpoints, tls: { ...files, certFile } })).toThrow('wrong order');
    await expect(start({ ...files, certFile })).rejects.toThrow('wrong order');
    await writeFile(certFile, new X509Certificate(await readFile(caFile)).raw);
    expect(() => createClient({ endpoints, tls: { caFile: certFile } })).toThrow(/tls\.caFile.*DER format/);
    await expect(start({ ...files, certFile })).rejects.toThrow('DER format');
  });

  it('reloading unusable certificate files changes nothing, and reloading valid ones closes no connection', async () => {
    const files = await ours.server();
    const { server, port, log } = await start(files);
    const before = await serialAt(port);
    const standing = await handshake(port, billing);
    standing.write(GET_METRICS.replace('close', 'keep-alive'));
    await copyFile(billing.certFile, files.certFile);
    await server.reload();
    await renew(files, await ours.server(undefined, -1));
    await server.reload();
    expect(log.messages('reload_failed').join()).toMatch(/does not match.*is not valid now/);
    expect(await serialAt(port)).toBe(before);
    expect(await answerTo(await handshake(port, billing), GET_METRICS)).toMatch(/^zkl_reload_failed\{what="tls".* 1$/m);
    await renew(files, await ours.server(undefined, 7));
    await server.reload();
    expect(await serialAt(port)).not.toBe(before);
    const [, , metrics = ''] = (await answerTo(standing, GET_METRICS)).split('HTTP/1.1 200');
    expect(metrics).toMatch(/^zkl_reload_failed\{what="tls".* 0$/m);
    const expiry = Number(/^zkl_certificate_expiry_timestamp_seconds\{of="server".* (\d+)$/m.exec(metrics)?.[1]);
    expect((expiry - Date.now() / 1000) / 86_400).toBeCloseTo(7, 1);
  });

  it('a server accepts the clients of a CA only while that CA is in its caFile (etcd 11555)', async () => {
    const files = await ours.server();
    const { server, endpoints } = await start(files);
    const tls = { ...(await other.client()), caFile };
    await trust(files, ours, other);
    await server.reload();
    await using client = createClient({ endpoints, tls, timeoutMs: PATIENCE_MS });
    await client.get('/');
    await trust(files, ours);
    await server.reload();
    const isOut = async (): Promise<boolean> =>
      /^CREDENTIALS_REFUSED/.test(await outcomeOf(client.get('/', { timeoutMs: 500 })));
    await until('the client to be sent away', isOut);
    expect(await read(endpoints, billing)).toBe('served');
  });

  it('`config check` validates the certificate files', async () => {
    const config = join(await temporaryDirectory(cleanup), 'config.json');
    const own = await ours.server();
    const check = async (wrong: Partial<Files>): Promise<string> => {
      const tls = { mode: 'required', peers: 'required', ...own, ...wrong };
      await writeFile(config, JSON.stringify({ tls, members: '1=127.0.0.1:7001,2=127.0.0.1:7002' }));
      const { code, stderr } = await endOf(zklServer(cleanup, 'config', 'check', '--config', config));
      return `${code} ${stderr}`;
    };
    expect(await check({})).toBe('0 ');
    expect(await check({ certFile: own.keyFile, keyFile: own.certFile })).toMatch(/^2 .*swapped/s);
    expect(await check({ caFile: other.caFile })).toMatch(/^2 .*not signed by any CA/s);
  });

  it('a server reloads its certificate files on SIGHUP, and keeps running', async () => {
    const files = await ours.server();
    const flags = ['--tls-mode', 'required', '--tls-cert-file', files.certFile, '--tls-key-file', files.keyFile];
    const server = zklServer(cleanup, '--port', '0', '--data-folder', await temporaryDirectory(cleanup), ...flags);
    const port = Number((await server.event('serving')).address?.split(':')[1]);
    const before = await serialAt(port);
    await renew(files, await ours.server());
    server.child.kill('SIGHUP');
    await server.event('reloading');
    await server.event('reloaded');
    expect(await serialAt(port)).not.toBe(before);
  });

  it.each([
    [{ keyFile: undefined }, 'needs a certificate and its key'],
    [{ keyFile: `${caFile}.none` }, '.none cannot be read'],
    [{ keyFile: billing.keyFile }, 'does not match'],
    [{ keyFile: caFile }, 'no PEM-encoded private key'],
    [{ certFile: billing.keyFile }, 'are the files swapped?'],
    [{ caFile: billing.keyFile }, 'no PEM-encoded certificate'],
    [{ caFile: undefined, clientCertificates: 'required' }, 'tls.caFile'],
    [{ mode: 'auto' }, 'generates its own'],
    [{ mode: 'off', peers: 'required' }, 'needs tls.mode'],
  ] as const)('invalid TLS options keep a server from starting (%#)', async (wrong, words) => {
    await expect(start({ ...(await ours.server()), ...wrong })).rejects.toThrow(words);
  });
});

it('the server closes a connection when its client certificate expires', async () => {
  const [brief, lasting] = [
    await handshake(open.port, await ours.client('zkl:brief', 1)),
    await handshake(open.port, billing),
  ];
  for (const socket of [brief, lasting]) socket.resume().write(GET_METRICS.replace('close', 'keep-alive'));
  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * 86_400_000);
  await until('its end', () => brief.destroyed);
  expect(lasting.destroyed).toBe(false);
});

describe('tls.mode auto', () => {
  it('tls.mode auto keeps its CA across a restart, and adds new host names to the certificate', async () => {
    const dataFolder = join(await temporaryDirectory(cleanup), 'data');
    const first = await start({ mode: 'auto' }, { dataFolder });
    const kept = `${dataFolder}.pem`;
    await copyFile(String(first.log.lines.find(({ event }) => event === 'listening')?.['caFile']), kept);
    expect(await read(first.endpoints, { caFile: kept })).toBe('served');
    expect(await read(first.endpoints)).toContain('zkls://');
    await first.server.stop();
    const second = await start({ mode: 'auto' }, { dataFolder, allowedHosts: ['db1.example'] });
    expect(await read(second.endpoints, { caFile: kept, serverName: 'db1.example' })).toBe('served');
  });

  it('tls.mode auto writes no key into a directory that contains unrelated files', async () => {
    const dataFolder = await temporaryDirectory(cleanup);
    await writeFile(join(dataFolder, 'letter.txt'), 'Dear');
    await expect(start({ mode: 'auto' }, { dataFolder })).rejects.toThrow('letter.txt');
    expect(await readdir(dataFolder)).not.toContain('tls');
  });
});
