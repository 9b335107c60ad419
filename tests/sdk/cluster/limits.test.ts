import { createClient, type Client } from '@zkl/client-sdk';
import { type ZklServer } from '@zkl/server';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { eventually, NEVER_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const cleanup = new Cleanup();
let server: ZklServer;
const clients: Client[] = [];

beforeAll(async () => {
  // The first client has a session, and so takes two of the connections.
  ({ server } = await startServer(cleanup, { limits: { connectionsMax: 3, sessionsMax: 1 } }));
});
afterAll(() => cleanup[Symbol.asyncDispose]());

function connect(): Client {
  const client = cleanup.use(createClient({ endpoints: [`127.0.0.1:${server.address.port}`], timeoutMs: NEVER_MS }));
  clients.push(client);
  return client;
}

/** Returns the error of a call that the server refuses immediately, before the call's timeout. */
async function refusal(call: Promise<unknown>) {
  const { code, outcome, message } = await eventually('the refusal', failure(call));
  return { code, outcome, message };
}

describe('a call that exceeds a limit fails immediately and names the cause', () => {
  it("an oversized value or message is rejected while the client's other calls succeed", async () => {
    const client = connect();
    await client.create('/small');
    const value = Buffer.alloc(1.5 * 1_048_576);
    const tooMuch = client.transaction();
    for (let i = 0; i < 5; i += 1) tooMuch.create(`/much-${i}`, Buffer.alloc(1_000_000));
    const much = client.transaction();
    for (let i = 0; i < 40; i += 1) much.create(`/legal-${i}`, Buffer.alloc(40_000));
    const [large, larger, legal, get, set] = await Promise.all([
      refusal(client.set('/small', value)),
      refusal(tooMuch.commit()),
      much.commit(),
      client.get('/small'),
      client.set('/small', 'x'),
    ]);
    expect(large).toMatchObject({ code: 'VALUE_TOO_LARGE', outcome: 'rejected' });
    expect(large.message).toContain('1048576');
    expect(larger).toMatchObject({ code: 'MESSAGE_TOO_LARGE', outcome: 'rejected' });
    expect(larger.message).toContain('4194304');
    expect(legal.zxid).toBeLessThan(set.zxid);
    // The large value was not applied. The read may see the small value, although that write was
    // sent after the read.
    expect(set.stat.version).toBe(1);
    expect(get.stat.dataLength).toBeLessThanOrEqual(1);
    expect((await client.get('/legal-39')).data?.byteLength).toBe(40_000);
  });

  it('opening a session fails with TOO_MANY_SESSIONS at the session limit', async () => {
    const client = clients[0] ?? connect();
    await using _session = await client.session();
    expect(await refusal(client.session())).toMatchObject({ code: 'TOO_MANY_SESSIONS', outcome: 'rejected' });
  });

  it('a client gets TOO_MANY_CONNECTIONS at the connection limit, and succeeds once another connection closes', async () => {
    const second = connect();
    await second.exists('/');
    const third = connect();
    expect(await refusal(third.exists('/'))).toMatchObject({ code: 'TOO_MANY_CONNECTIONS', outcome: 'rejected' });
    expect(await refusal(third.session())).toMatchObject({ code: 'TOO_MANY_CONNECTIONS', outcome: 'rejected' });
    await second.close();
    await until(() =>
      third.exists('/').then(
        () => true,
        () => false,
      ),
    );
  });
});
