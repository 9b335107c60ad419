import { Cleanup } from '../../support/cleanup.ts';
import { planCluster, startServer } from '../../support/cluster.ts';
import { NEVER_MS, until } from '../../support/until.ts';
import { connectTo, detailOf, serverDeadline } from '../clients.ts';
import { setTimeout as delay } from 'node:timers/promises';
import { Code, createClient } from '@connectrpc/connect';
import { Outcome, RegisterService, ZnodeService } from '@zkl/protocol';
import { createClient as createZklClient } from '@zkl/client-sdk';
import { expect, it } from 'vitest';

const FUTURE = 99n << 32n;

async function requestsInFlight(baseUrl: string): Promise<string | undefined> {
  return /^zkl_requests_in_flight\{.*\} (\d+)/m.exec(await (await fetch(`${baseUrl}/metrics`)).text())?.[1];
}

it('a server throttles requests beyond its in-flight limit, and frees capacity when a caller cancels', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup, { limits: { requestsInFlightMax: 2 } });
  const register = createClient(RegisterService, connectTo(cleanup, baseUrl));
  // Fill the limit with reads that wait for a zxid that is never reached.
  const leaving = new AbortController();
  const waiting = [1, 2].map(() => register.read({ read: { atLeastZxid: FUTURE } }, { signal: leaving.signal }));
  await until('both to wait', async () => (await requestsInFlight(baseUrl)) === '2');
  expect(await detailOf(register.read({}))).toMatchObject({
    code: 'THROTTLED',
    number: -127,
    outcome: Outcome.REJECTED,
    retryable: true,
  });
  expect(await detailOf(register.write({ value: new Uint8Array(1) }))).toMatchObject({
    code: 'THROTTLED',
    outcome: Outcome.REJECTED,
  });
  leaving.abort();
  const ends = await Promise.allSettled(waiting);
  expect(ends).toMatchObject([1, 2].map(() => ({ status: 'rejected', reason: { code: Code.Canceled } })));
  await until('room', async () => (await requestsInFlight(baseUrl)) === '0');
  expect((await register.write({ value: new Uint8Array(1) })).version).toBe(1);
});

it("the cluster rejects data that would not fit in every server's memory, and serves all other requests", async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3);
  // One server has a lower limit than the others. Any leader must enforce the lowest limit.
  const maxOf = [12, 4, 8].map((mib) => mib * 1_048_576);
  for (const [i, dataBytesMax] of maxOf.entries()) await cluster.start(i + 1, { limits: { dataBytesMax } });
  await cluster.untilUp();

  for (const [i, endpoint] of cluster.endpoints.entries()) {
    // Cover both encodings of the error: a session stream carries the code itself, and a unary
    // call carries it as an error detail.
    await using client = createZklClient({ endpoints: [endpoint], server: i + 1, stream: i !== 1 });
    const value = new Uint8Array(1_000_000);
    let taken = 0;
    const fill = async (): Promise<never> => {
      for (;;) {
        await client.create(`/${i}-${taken}`, value);
        taken += 1;
      }
    };
    const refusal = await fill().catch((reason: unknown) => reason);
    expect(refusal).toMatchObject({ code: 'MEMORY_FULL', outcome: 'rejected' });
    expect(taken).toBe(4);
    expect((await client.get(`/${i}-0`)).data).toHaveLength(value.length);
    await client.set(`/${i}-1`, value);
    for (let n = 0; n < taken; n++) await client.delete(`/${i}-${n}`);
  }
});

it('a server also throttles by bytes in flight, and still admits a small request', async () => {
  await using cleanup = new Cleanup();
  // The second server never starts, so writes wait for a leader and keep their bytes in flight.
  const cluster = await planCluster(cleanup, 2, {
    limits: { requestBytesInFlightMax: 2_097_152, valueBytesMax: 1_048_576 },
    timing: { leaderGraceMs: 60_000, requestTimeoutMs: NEVER_MS },
  });
  const server = await cluster.start(1);
  const baseUrl = cluster.url(1);
  const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
  const inFlight = async (): Promise<number> =>
    Number(/^zkl_request_bytes_in_flight\{.*\} (\d+)/m.exec(await (await fetch(`${baseUrl}/metrics`)).text())?.[1]);
  const waiting = [1, 2].map(() => detailOf(znodes.set({ path: '/n', data: new Uint8Array(1_000_000) })));
  await until('both to wait', async () => (await inFlight()) > 2_000_000);
  expect(await detailOf(znodes.set({ path: '/n', data: new Uint8Array(1_000_000) }))).toMatchObject({
    code: 'THROTTLED',
    outcome: Outcome.REJECTED,
  });
  expect(await detailOf(znodes.set({ path: '/n', data: new Uint8Array(10) }, serverDeadline(200)))).toMatchObject({
    code: 'NO_QUORUM',
  });
  await server.stop();
  for (const call of waiting) expect(await call).toMatchObject({ code: 'SHUTTING_DOWN', outcome: Outcome.REJECTED });
});

it('a request with a short deadline is answered before that deadline', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup);
  const register = createClient(RegisterService, connectTo(cleanup, baseUrl));
  let isAnswered = false;
  const read = register.read({ read: { atLeastZxid: FUTURE } }, serverDeadline(1_000));
  const detail = detailOf(read).finally(() => (isAnswered = true));
  await until('the request to arrive', async () => isAnswered || (await requestsInFlight(baseUrl)) === '1');

  // The server's timer fires 200 ms before the deadline. It runs on this event loop and started
  // earlier, so it fires before this delay ends, however busy the machine is.
  await delay(850);

  expect(await requestsInFlight(baseUrl)).toBe('0');
  expect(await detail).toMatchObject({ code: 'NOT_SYNCED', outcome: Outcome.REJECTED, retryable: true });
});

it.each([
  ['another cluster id', { clusterId: 'other' }, 'CLUSTER_MISMATCH'],
  ['another secret', { peerSecret: 'another secret, as long' }, 'BAD_PROOF'],
])('a server with %s forms no cluster with its peer, and the reason is logged', async (_name, other, code) => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 2, { peerSecret: 'a secret that is long enough' });
  const { lines } = cluster.log;
  await cluster.start(1);
  await cluster.start(2, other);

  await until(`a line with ${code}`, () => lines.some((line) => line['code'] === code));
  expect(lines.some(({ event }) => event === 'serving')).toBe(false);
  expect(JSON.stringify(lines.map(({ message: _, ...fields }) => fields))).not.toContain('secret');
  expect(JSON.stringify(lines)).not.toMatch(/long enough|as long/);
});
