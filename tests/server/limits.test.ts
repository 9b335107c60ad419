import { Cleanup } from '../support/cleanup.js';
import { planCluster, startServer } from '../support/cluster.js';
import { NEVER_MS, until } from '../support/until.js';
import { connectTo, detailOf, serverDeadline } from './clients.js';
import { setTimeout as delay } from 'node:timers/promises';
import { Code, createClient } from '@connectrpc/connect';
import { Outcome, RegisterService, ZnodeService } from '@zkl/protocol';
import { createClient as createZklClient } from '@zkl/client-sdk';
import { expect, it } from 'vitest';

const FUTURE = 99n << 32n;

async function requestsInFlight(baseUrl: string): Promise<string | undefined> {
  return /^zkl_requests_in_flight\{.*\} (\d+)/m.exec(await (await fetch(`${baseUrl}/metrics`)).text())?.[1];
}

it('throttles what is beyond its limits, and makes room again when a caller goes away', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup, { limits: { requestsInFlightMax: 2 } });
  const register = createClient(RegisterService, connectTo(cleanup, baseUrl));
  // Reads that wait for a zxid that does not come.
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

it('refuses more data than fits into the memory of any server, and goes on with all else', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3);
  // One has less than the others: whoever leads keeps to it.
  const maxOf = [12, 4, 8].map((mib) => mib * 1_048_576);
  for (const [i, dataBytesMax] of maxOf.entries()) await cluster.start(i + 1, { limits: { dataBytesMax } });
  await cluster.untilUp();

  for (const [i, endpoint] of cluster.endpoints.entries()) {
    // A client's stream carries the code on its own, a call that is none as a detail.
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

it('throttles by bytes too, and takes a small request beside', async () => {
  await using cleanup = new Cleanup();
  // The other server is never there: writes wait for a leader, and hold their bytes.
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

it('answers a request whose deadline is short before that deadline', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup);
  const register = createClient(RegisterService, connectTo(cleanup, baseUrl));
  let isAnswered = false;
  const read = register.read({ read: { atLeastZxid: FUTURE } }, serverDeadline(1_000));
  const detail = detailOf(read).finally(() => (isAnswered = true));
  await until('the request to arrive', async () => isAnswered || (await requestsInFlight(baseUrl)) === '1');

  // The server's timer is set 200 ms before the deadline. It shares this event loop and is already
  // running, so it fires before this one however busy the machine is.
  await delay(850);

  expect(await requestsInFlight(baseUrl)).toBe('0');
  expect(await detail).toMatchObject({ code: 'NOT_SYNCED', outcome: Outcome.REJECTED, retryable: true });
});

it.each([
  ['another cluster id', { clusterId: 'other' }, 'CLUSTER_MISMATCH'],
  ['another secret', { peerSecret: 'another secret, as long' }, 'BAD_PROOF'],
])('makes no cluster of servers with %s, and says why', async (_name, other, code) => {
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
