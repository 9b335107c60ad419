/** What must not depend on the transport of a client, or on which of its calls finds that out. */
import { createClient, jsonCodec, liveValue, withLock, ZklError, type Client, type Session } from '@zkl/client-sdk';
import { afterAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { Http2Proxy } from '../../support/http2-proxy.ts';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';
import { Fixture, TRANSPORTS } from './fixture.ts';
import { nothing, outcomeOf } from './rules.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

const CALLS: Readonly<Record<string, (via: Client | Session) => Promise<unknown>>> = {
  read: (via) => via.exists('/'),
  write: (via) => via.put('/value', 'first'),
  watch: (via) => via.watch('/value').ready(),
  mirror: (via) => via.mirror('/value'),
};
const CLIENT_CALLS: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
  ...CALLS,
  liveValue: (client) => liveValue(client, '/flags', { schema: jsonCodec(), default: {} }),
  session: (client) => client.session(),
  withLock: (client) => withLock(client, '/lock', nothing),
};

describe('behind a proxy that refuses streams', () => {
  const all = (client: Client) => Promise.all(Object.values(CLIENT_CALLS).map((call) => call(client)));

  for (const [name, first] of Object.entries({ ...CLIENT_CALLS, 'all at once': all }))
    it(`a client works after a first ${name}`, { tags: name === 'withLock' ? [] : ['slow'] }, async () => {
      await using cleanup = new Cleanup();
      const proxy = cleanup.use(await Http2Proxy.start(cluster.endpoints[0]!, { forwardsStreams: false }));
      const client = cleanup.use(createClient({ endpoints: [proxy.address], discover: false, timeoutMs: PATIENCE_MS }));
      await first(client);
      expect(proxy.refusedStreams).toBeGreaterThan(0);
      const mirror = await client.mirror('/value');
      const session = await client.session();
      await Promise.all(['a', 'b'].map((data) => client.put('/value', data)));
      await session.put('/value', `${(await session.get('/value')).text()} after ${name}`);
      await until(() => mirror.get('/value')?.text() === `b after ${name}`);
    });
});

describe.each(TRANSPORTS)('%s', { tags: 'slow' }, (transport) => {
  async function expectRefused<T>(via: T, calls: Record<string, (via: T) => Promise<unknown>>, code: string) {
    for (const [name, call] of Object.entries(calls)) {
      const error = await eventually(name, outcomeOf(call(via)));
      expect(error, name).toBeInstanceOf(ZklError);
      expect(error, name).toMatchObject({ code, outcome: 'rejected' });
    }
  }

  it.each(['unused', 'connecting', 'connected'])(
    'a client that is closed while %s refuses every call',
    async (state) => {
      await using fixture = await Fixture.create(cluster.endpoints, transport);
      const client = fixture.client();
      const first = state === 'unused' ? undefined : outcomeOf(client.exists('/'));
      if (state === 'connected') await first;
      await client.close();
      await expectRefused(client, CLIENT_CALLS, 'CLIENT_CLOSED');
    },
  );

  it.each(['session', 'client'])('a session refuses every call after its %s was closed', async (what) => {
    await using fixture = await Fixture.create(cluster.endpoints, transport);
    const client = fixture.client();
    const session = await client.session();
    await (what === 'client' ? client : session).close();
    await expectRefused(session, CALLS, 'SESSION_EXPIRED');
  });
});
