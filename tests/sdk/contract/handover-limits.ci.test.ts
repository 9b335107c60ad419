import { Lock, withLock } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { eventually, NEVER_MS } from '../../support/until.ts';
import { Fixture } from './fixture.ts';
import { connect } from './handover-rules.ts';
import { leased } from './handover-table.ts';
import { nothing, outcomeOf, type Run } from './rules.ts';
import { locked } from './table.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

let fixture: Fixture;
beforeEach(async () => void (fixture = await Fixture.create(cluster.endpoints)));
afterEach(() => fixture[Symbol.asyncDispose]());

const timeouts = () => fixture.lines.filter(({ event }) => event === 'handover_timed_out');

/** The wait for watches ends after a quarter of this. */
const TIMEOUT_MS = 3_000;

describe.each<[string, Run]>([
  ['lock', locked],
  ['lease', leased(TIMEOUT_MS)],
])('while the connection for data stalls, a %s', (_, run) => {
  // Without a chroot, a lease needs no read on that connection.
  const options = { chroot: '/', timeoutMs: NEVER_MS, sessionTimeoutMs: TIMEOUT_MS };

  it('stays held until the write is confirmed', async () => {
    const { client, stall } = await connect(fixture, 'data', options);
    const stalled = Promise.withResolvers<() => void>();
    const write = (): void => {
      stalled.resolve(stall());
      void outcomeOf(client.set('/value', 'new'));
    };
    const released = run(client, () => nothing().then(write));
    const resume = await stalled.promise;
    const next = fixture.client(options);
    const read = (timeoutMs: number) => withLock(next, '/a', () => next.get('/value'), { timeoutMs });
    await expect(read(TIMEOUT_MS / 3)).rejects.toMatchObject({ name: 'TimeoutError' });
    resume();
    await eventually('the release', released);
    expect([(await read(NEVER_MS)).text(), timeouts()]).toEqual(['new', []]);
  });

  it('is granted at the bound, which is reported', async () => {
    const { client, stall } = await connect(fixture, 'data', options);
    await locked(client, nothing);
    await client.mirror('/value');
    stall();
    await fixture.client(options).set('/value', 'new');
    await eventually('the grant', run(client, nothing));
    expect(timeouts()).toHaveLength(1);
  });
});

it('a release does not wait for a write that was made after it', async () => {
  const { client, proxy, stall } = await connect(fixture, 'data');
  const held = await new Lock(await client.session(), '/a').acquire();
  let later: { resume: () => void; outcome: Promise<unknown> } | undefined;
  // The second write is made while the first is pending, and is then held back.
  proxy.onBytes = (bytes) => {
    if (bytes.includes('earlier'))
      later ??= { resume: stall('requests'), outcome: outcomeOf(client.set('/value', 'later')) };
    return bytes;
  };
  await Promise.all([client.set('/value', 'earlier'), held.release()]);
  expect((await fixture.client().get('/value')).text()).toBe('earlier');
  expect(timeouts()).toEqual([]);
  later?.resume();
  expect(await later?.outcome).toBe('resolved');
});

describe('a write that has timed out is not sent', () => {
  const BRIEFLY = { timeoutMs: 50 };

  it('when its turn comes', async () => {
    const { client, stall } = await connect(fixture, 'data', { writesInFlightMax: 1 });
    const resume = stall();
    const first = client.put('/first', '');
    await expect(client.set('/value', 'new', BRIEFLY)).rejects.toMatchObject({ outcome: 'rejected' });
    resume();
    await Promise.all([first, client.put('/last', '')]);
    expect((await client.get('/value')).text()).toBe('old');
  });

  it('when its connection opens', async () => {
    const proxy = await fixture.proxy();
    const client = fixture.client({ endpoints: [proxy.address] });
    proxy.freeze();
    await expect(client.put('/value', 'new', BRIEFLY)).rejects.toMatchObject({ outcome: 'rejected' });
    proxy.thaw();
    await client.put('/last', '');
    expect(await client.exists('/value')).toBeUndefined();
  });

  it('again with the writes behind it', async () => {
    const { client, proxy } = await connect(fixture, 'data');
    proxy.freeze();
    const [lost, behind] = [client.set('/value', 'new', BRIEFLY), client.put('/last', '')];
    await expect(lost).rejects.toMatchObject({ outcome: 'unknown' });
    proxy.thaw();
    await behind;
    expect((await client.get('/value')).text()).toBe('old');
  });
});

it('an uncontended withLock without pending writes takes two round trips', async () => {
  const { client, proxy, stall } = await connect(fixture, 'data');
  await locked(client, () => client.set('/value', 'new').then(nothing));
  stall();
  let requests = 0;
  proxy.onBytes = (bytes) => {
    requests += 1;
    return bytes;
  };
  const counts: number[] = [];
  for (let round = 0; round < 5; round++) {
    requests = 0;
    await withLock(client, '/a', nothing);
    counts.push(requests);
    expect(timeouts()).toEqual([]);
  }
  // A heartbeat can add to any single round.
  expect(Math.min(...counts)).toBe(2);
});
