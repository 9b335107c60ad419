import { createClient, type Client } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { CALL_MAGIC } from '@zkl/wire';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { LinkProxy } from './network/link-proxy.ts';
import { Path } from './network/path.ts';
import { Random } from './workload/random.ts';

/** On the link it takes 4 s, which is longer than the session timeout and `attemptTimeoutMs`. */
const VALUE = new Uint8Array(1_000_000).fill(1);
const LINK = { delayMs: 10, mbitPerSecond: 2 };
const SESSION_TIMEOUT_MS = 3_000;

test.for(['direct', 'HTTP/2', 'fetch'])(
  'a session and a watch survive their own large values over %s',
  async (transport) => {
    await using cleanup = new Cleanup();
    const { server } = await startServer(cleanup);
    const filter = cleanup.use(await TcpProxy.start(`127.0.0.1:${server.address.port}`));
    let uploadedBytes = 0;
    filter.onBytes = (bytes) => {
      uploadedBytes += bytes.length;
      // The client falls back to HTTP/2 if the server does not understand its first bytes.
      const isFirst = bytes.subarray(0, CALL_MAGIC.length).equals(CALL_MAGIC);
      return transport === 'HTTP/2' && isFirst ? Buffer.alloc(bytes.length, 0xff) : bytes;
    };
    const paths = [new Path(new Random(1)), new Path(new Random(1))] as const;
    for (const path of paths) path.set(LINK);
    const link = await LinkProxy.open(...paths);
    cleanup.add(() => link.close());
    link.target = filter.port;
    const options = { endpoints: [`http://127.0.0.1:${link.port}`], discover: false, timeoutMs: PATIENCE_MS };
    await using client: Client = transport === 'fetch' ? createWebClient(options) : createClient(options);
    await client.create('/large');
    const session = await client.session({ timeoutMs: SESSION_TIMEOUT_MS });
    const mirror = await client.mirror('/large');
    // The handshake of this session's stream can end up behind the upload.
    const newSession = await client.session({ timeoutMs: SESSION_TIMEOUT_MS });

    await client.set('/large', VALUE);
    expect((await client.get('/large')).data).toHaveLength(VALUE.length);
    await until(() => mirror.get('/large')?.data?.length === VALUE.length);

    expect(session.state).toBe('connected');
    expect(newSession.state).toBe('connected');
    expect(uploadedBytes).toBeLessThan(1.1 * VALUE.length);
  },
);
