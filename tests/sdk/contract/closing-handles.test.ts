/** How a shutdown meets handles, beyond the rules that `returnsHandle` checks for each recipe. */
import { leaderTerms, Lock, MultiLock, withLock, type Holding } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { eventually, NEVER_MS, until } from '../../support/until.ts';
import { Fixture } from './fixture.ts';
import { heldPaths, outcomeOf } from './rules.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

let fixture: Fixture;
afterEach(() => fixture[Symbol.asyncDispose]());

describe.each(['direct', 'fetch'] as const)('over %s, close', (transport) => {
  beforeEach(async () => void (fixture = await Fixture.create(cluster.endpoints, transport)));

  it('keeps the lock until the block of `await using` ends', async () => {
    const [client, next] = [fixture.client(), await fixture.client().session()];
    let closing: Promise<void>;
    {
      await using session = await client.session();
      await using _ = await new Lock(session, '/a').acquire();
      closing = client.close();
      await client.put('/saved', '');
      expect(await new Lock(next, '/a').tryAcquire()).toBeUndefined();
    }
    await eventually('close', closing);
    expect(await heldPaths(next)).toEqual([]);
  });

  it("does not replace the error of a lock's function by LOCK_LOST", async () => {
    const [client, own] = [fixture.client({ drainTimeoutMs: 1 }), new Error('insufficient funds')];
    const [started, closed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const locking = withLock(client, '/a', async () => {
      started.resolve();
      await closed.promise;
      throw own;
    });
    await started.promise;
    await client.close();
    closed.resolve();
    await expect(locking).rejects.toBe(own);
  });

  it('waits for a term from next()', async () => {
    const [client, observer] = [fixture.client(), fixture.client()];
    const term = (await leaderTerms(client, '/a').next()).value as Holding;
    const closing = client.close();
    await client.put('/saved', '');
    expect(await heldPaths(observer)).toHaveLength(1);
    await Promise.all([term.release(), eventually('close', closing)]);
  });

  it("ends a holder's loop over a watch of its session at the timeout", async () => {
    const [client, observer] = [fixture.client({ drainTimeoutMs: 20 }), fixture.client()];
    const session = await client.session();
    {
      await using _ = await new Lock(session, '/a').acquire();
      const following = session.watch('/config')[Symbol.asyncIterator]().next();
      await client.close();
      expect(await eventually('the end of the loop', following)).toMatchObject({ done: true });
      expect(await heldPaths(observer)).toHaveLength(1);
    }
    expect(await heldPaths(observer)).toEqual([]);
  });

  it('does not wait for the locks of an acquisition that it ends', async () => {
    const [client, other] = [fixture.client(), await fixture.client().session()];
    await new Lock(other, '/b').acquire();
    const acquiring = outcomeOf(new MultiLock(await client.session(), ['/a', '/b']).acquire());
    await until(async () => (await heldPaths(other)).length === 3);
    await eventually('close', client.close());
    expect([await acquiring, await heldPaths(other)]).toMatchObject([{ code: 'CLIENT_CLOSED' }, { length: 1 }]);
  });

  it.each(['its znode is deleted', 'its session is closed'])('stops waiting for a handle if %s', async (loss) => {
    const [client, other] = [fixture.client(), fixture.client()];
    const session = await client.session();
    await new Lock(session, '/a').acquire();
    const closing = client.close();
    await (loss === 'its znode is deleted' ? other.deleteRecursive('/a') : session.close());
    await eventually('close', closing);
  });
});

describe('close', () => {
  beforeEach(async () => void (fixture = await Fixture.create(cluster.endpoints)));

  it('does not wait for the reply to a release during an outage', { tags: 'slow' }, async () => {
    const proxy = await fixture.proxy();
    const client = fixture.client({ endpoints: [proxy.address] });
    const held = await new Lock(await client.session(), '/a').acquire();
    proxy.freeze();
    await eventually('close', Promise.all([client.close(), held.release()]));
  });

  it("inside a function waits for the handles of other code, but not for the function's own", async () => {
    const client = fixture.client({ drainTimeoutMs: NEVER_MS });
    const session = await client.session();
    const other = await new Lock(session, '/other').acquire();
    const onClosed = vi.fn();
    const running = withLock(client, '/a', async () => {
      await using _ = await new Lock(session, '/own').acquire();
      await client.close().then(onClosed);
    });
    await until(() => other.signal.aborted);
    await client.put('/saved', '');
    expect(onClosed).not.toHaveBeenCalled();
    await other.release();
    await eventually('the function', running);
  });

  it('of an embedded server keeps it serving until the release', async () => {
    const own = fixture.use(await Cluster.start(1));
    const server = own.servers.get(1)!;
    const client = await server.client({ drainTimeoutMs: NEVER_MS });
    const held = await new Lock(await client.session(), '/a').acquire();
    const onStopped = vi.fn();
    const stopping = server.stop().then(onStopped);
    await until(() => held.signal.aborted);
    await client.put('/saved', '');
    expect(onStopped).not.toHaveBeenCalled();
    await Promise.all([held.release(), eventually('stop', stopping)]);
  });
});
