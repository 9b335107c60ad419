// A client behind a link of 256 kbit/s holds or awaits a lock. It may lose that lock, but it must
// not keep a healthy client waiting.
import { setTimeout as delay } from 'node:timers/promises';
import { createClient, Lock, withLock, type Client } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { CALL_MAGIC } from '@zkl/wire';
import { afterAll, describe, expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { NEVER_MS, until } from '../support/until.ts';
import { newAuthority } from '../tls/support.ts';
import { LinkProxy } from './network/link-proxy.ts';
import { Path } from './network/path.ts';
import { Random } from './workload/random.ts';

const SESSION_TIMEOUT_MS = 10_000;
const LINK = { delayMs: 10, mbitPerSecond: 0.256 };
/** On the link it takes 3 s. */
const VALUE = new Uint8Array(100_000);

interface Stage {
  readonly slow: Client;
  readonly healthy: Client;
  /** Between the slow client and its link. */
  readonly front: TcpProxy;
  readonly cleanup: Cleanup;
}

const ignore = (): void => undefined;

const shared = new Cleanup();
afterAll(() => shared[Symbol.asyncDispose]());
const authority = await newAuthority(shared);
const { server, baseUrl } = await startServer(shared, { tls: { ...(await authority.server()), mode: 'optional' } });
const admin = shared.use(createClient({ endpoints: [baseUrl], timeoutMs: NEVER_MS }));

async function setUp(cleanup: Cleanup, transport: string, link = LINK): Promise<Stage> {
  const { path: chroot } = await admin.create('/scene-', null, { mode: 'persistentSequential' });
  const tls = transport === 'TLS' ? { caFile: authority.caFile } : undefined;
  const paths = [new Path(new Random(1)), new Path(new Random(1))] as const;
  for (const path of paths) path.set(link);
  const proxy = await LinkProxy.open(...paths);
  cleanup.add(() => proxy.close());
  proxy.target = server.address.port;
  const front = cleanup.use(await TcpProxy.start(`127.0.0.1:${proxy.port}`));
  // The client falls back to HTTP/2 if the server does not understand its first bytes.
  if (transport === 'HTTP/2') front.onBytes = (bytes) => (bytes.indexOf(CALL_MAGIC) === 0 ? bytes.fill(0xff) : bytes);
  const common = {
    chroot,
    discover: false,
    timeoutMs: NEVER_MS,
    drainTimeoutMs: 1_000,
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
  };
  const options = { ...common, endpoints: [`${tls ? 'https' : 'http'}://${front.address}`] };
  const slow = cleanup.use(transport === 'fetch' ? createWebClient(options) : createClient({ ...options, tls }));
  const healthy = cleanup.use(createClient({ ...common, endpoints: [baseUrl] }));
  await healthy.create('/data');
  return { slow, healthy, front, cleanup };
}

function writeMany(via: Pick<Client, 'put'>, count: number): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, at) => via.put(`/data/${at}`, VALUE)));
}

/** Writes three times what the link carries, until the end. Resolves once there is a backlog. */
async function writeSteadily({ cleanup }: Stage, client: Client, forMs: number): Promise<void> {
  const timer = setInterval(() => void client.put('/data/value', VALUE).catch(ignore), 1_000);
  cleanup.add(() => clearInterval(timer));
  await delay(forMs);
}

/** Lets the slow client queue behind a healthy holder. Returns that holder's release. */
async function queueUp({ healthy }: Stage, wait: () => Promise<unknown>): Promise<() => Promise<void>> {
  const held = await new Lock(await healthy.session(), '/lock').acquire();
  wait().catch(ignore);
  await until(async () => (await healthy.get('/lock')).stat.numChildren === 2);
  return () => held.release();
}

const OWN_MIRROR = "waits during steady events on the lock's session";

/** Each scene ends at the moment from which the lock should pass on. */
const SCENES: Record<string, (stage: Stage) => Promise<void>> = {
  'waits with 3 MB of events in a proxy': async (stage) => {
    await stage.slow.mirror('/data');
    const release = await queueUp(stage, () => withLock(stage.slow, '/lock', ignore));
    await writeMany(stage.healthy, 30);
    await release();
  },
  'waits during steady events': async (stage) => {
    await stage.slow.mirror('/data');
    const release = await queueUp(stage, () => withLock(stage.slow, '/lock', ignore));
    await writeSteadily(stage, stage.healthy, 15_000);
    await release();
  },
  [OWN_MIRROR]: async (stage) => {
    const session = await stage.slow.session();
    await session.mirror('/data');
    const release = await queueUp(stage, async () => (await new Lock(session, '/lock').acquire()).release());
    await writeMany(stage.healthy, 10);
    await writeSteadily(stage, stage.healthy, 0);
    await release();
  },
  'releases during a handshake': async ({ slow }) => {
    await slow.exists('/');
    const session = await slow.session();
    const held = await new Lock(session, '/lock').acquire();
    // The release waits for these writes, which take 12 s.
    writeMany(slow, 4).catch(ignore);
    // A read that waits for a future zxid blocks its stream, so its timeout replaces the stream.
    await session.exists('/', { consistency: 'local', atLeast: session.id + 1_000_000n, timeoutMs: 500 }).catch(ignore);
    held.release().catch(ignore);
  },
  'dies while a proxy holds its writes': async (stage) => {
    const session = await stage.slow.session();
    await new Lock(session, '/lock').acquire();
    await writeSteadily(stage, stage.slow, 15_000);
    expect(session.state).toBe('connected');
    stage.front.freeze();
  },
};

describe.for(['direct', 'TLS', 'HTTP/2', 'fetch'])('over %s', (transport) => {
  // With fetch, each heartbeat is a request of its own, which the session's watches do not delay.
  const scenes = Object.entries(SCENES).filter(([name]) => transport !== 'fetch' || name !== OWN_MIRROR);

  test.concurrent.for(scenes)(
    'a lock passes on within 2.5 session timeouts if a slow client %s',
    async ([, scene], { annotate }) => {
      await using cleanup = new Cleanup();
      const stage = await setUp(cleanup, transport);
      await scene(stage);
      const sinceMs = performance.now();
      const waitedMs = await withLock(stage.healthy, '/lock', () => performance.now() - sinceMs, {
        timeoutMs: 10 * SESSION_TIMEOUT_MS,
      });
      await annotate(`The healthy client waited ${Math.round(waitedMs)} ms`);
      expect(waitedMs).toBeLessThan(2.5 * SESSION_TIMEOUT_MS);
    },
  );

  test.concurrent('four sessions survive 12 MB of their own writes at 5 Mbit/s', async () => {
    await using cleanup = new Cleanup();
    const { slow } = await setUp(cleanup, transport, { ...LINK, mbitPerSecond: 5 });
    const sessions = await Promise.all(Array.from({ length: 4 }, () => slow.session()));
    await Promise.all(
      sessions.flatMap((session) => [1, 2, 3].map(() => session.set('/data', new Uint8Array(1_000_000)))),
    );
    for (const session of sessions) expect(session.state).toBe('connected');
  });
});
