import { createClient as createRpcClient } from '@connectrpc/connect';
import { sample } from '@zkl/dev-tools/sample';
import { SessionService } from '@zkl/protocol';
import { CREATE_MODES } from '@zkl/wire';
import { createClient, type Client, type Session, type WatchStep } from '@zkl/client-sdk';
import { fencedSet, TokenGuard } from '@zkl/client-sdk/recipes/fencing';
import { Lock, type Holding } from '@zkl/client-sdk/recipes/lock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectTo } from '../../server/clients.ts';
import { openSession } from '../../server/stream-client.ts';
import { abandonHandles, Cleanup } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { eventually, NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';
import { startProgram, type RunningProgram } from '../start-program.ts';
import { failure, monotonicMs } from '../support.ts';

/** The session timeout of the programs that the tests kill or pause. */
const TIMEOUT_MS = 3_000;
/**
 * A client treats its session as expired this fraction of the timeout before the leader may expire
 * it.
 */
const MARGIN = 0.05;
/** A session whose timeout is longer by this many milliseconds is certain to expire later. */
const LATER_MS = 2_000;

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  // Keep empty containers: deleting a lock's empty parent would add a write in the middle of a
  // test.
  cluster = await Cluster.start(3, { timing: { emptyContainerMs: NEVER_MS } });
  client = createClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  abandonHandles(client);
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

describe('a lock that another process holds', () => {
  it(
    'the lock of a killed holder passes to the waiter after the session timeout, and not before',
    { tags: 'slow' },
    async () => {
      await using holder = await startHolder('/killed');
      await using session = await client.session({ timeoutMs: PATIENCE_MS });
      const next = new Lock(session, '/killed').acquire().then((held) => ({ held, atMs: monotonicMs() }));
      await until(async () => (await client.exists('/killed'))?.numChildren === 2);
      const told = (): number => holder.lines.filter(({ event }) => event === 'confirmed').length;
      const before = told();
      await until(() => told() >= before + 2);
      holder.signal('SIGKILL');
      await using cleanup = new Cleanup();
      const sessions = createRpcClient(SessionService, connectTo(cleanup, cluster.url(1)));
      const witness = await openSession(sessions, TIMEOUT_MS + LATER_MS);
      const { held, atMs } = await next;
      const last = holder.lines.findLast(({ event }) => event === 'confirmed');
      const aliveAtMs = Number(last?.expiresAtMs) - TIMEOUT_MS * (1 - MARGIN);
      // The session timeout, not the closed connection, released the lock, and did so before a
      // session with a longer timeout expired.
      expect(atMs - aliveAtMs).toBeGreaterThanOrEqual(TIMEOUT_MS);
      await sessions.keepAlive({ session: witness.ref });
      await sessions.close({ session: witness.ref });
      expect(held.token).toBeGreaterThan(tokenOf(await holder.line('held')));
      await held.release();
    },
  );

  it(
    'a holder paused past its session timeout loses the lock: its signal is aborted, and its writes and token are refused',
    { tags: ['signals', 'slow'] },
    async () => {
      await client.create('/guarded', 'of nobody');
      await using holder = await startHolder('/stopped');
      const oldToken = tokenOf(await holder.line('held'));
      await fencedSet(client, '/guarded', 'of the first', oldToken);
      const guard = new TokenGuard();
      guard.admit(oldToken);
      await using session = await client.session({ timeoutMs: PATIENCE_MS });
      const next = new Lock(session, '/stopped').acquire();
      await until(async () => (await client.exists('/stopped'))?.numChildren === 2);
      holder.signal('SIGSTOP');
      const held = await next;
      guard.admit(held.token);
      await fencedSet(client, '/guarded', 'of the next', held.token);
      // This line waits in the socket, so it is the first input that the program sees when it
      // resumes.
      holder.say('go on');
      holder.signal('SIGCONT');
      expect(await holder.line('went on')).toEqual({
        event: 'went on',
        aborted: true,
        fired: true,
        state: 'expired',
        written: 'SESSION_EXPIRED',
        again: 'SESSION_EXPIRED',
        fenced: 'BAD_VERSION',
      });
      expect(() => guard.admit(oldToken)).toThrow('out of date');
      expect(held.signal.aborted).toBe(false);
      guard.admit(held.token);
      await fencedSet(client, '/guarded', 'of the next, again', held.token);
      const { stat, ...read } = await client.get('/guarded');
      expect(read.data && new TextDecoder().decode(read.data)).toBe('of the next, again');
      expect(stat.version).toBe(3);
      await held.release();
    },
  );
});

it('a lock serves 50 contenders one at a time when the leader is killed', { tags: 'slow' }, async () => {
  await using own = await Cluster.start(3);
  await using clients = new Clients(own, 50);
  const sessions = await Promise.all(clients.all.map((each) => each.session({ timeoutMs: PATIENCE_MS })));
  const served: Holding[] = [];
  let killing: Promise<void> | undefined;
  await Promise.all(
    sessions.map(async (session, index) => {
      const held = await new Lock(session, '/contended').acquire();
      const others = served.filter(({ signal }) => !signal.aborted);
      served.push(held);
      expect(others).toEqual([]);
      expect(served.every(({ token }) => token <= held.token)).toBe(true);
      if (served.length === 10) killing = own.kill([own.leaderId]);
      await session.set('/contended', String(index), { timeoutMs: PATIENCE_MS });
      expect(served.at(-1)).toBe(held);
      expect(held.signal.aborted).toBe(false);
      await held.release();
    }),
  );
  await killing;
  expect(killing).toBeDefined();
  expect(new Set(served.map(({ token }) => token)).size).toBe(50);
});

it('a watch delivers each change once and in order across elections', { tags: 'slow' }, async () => {
  const elections = sample(5);
  await using own = await Cluster.start(3);
  await using writer = createClient({ endpoints: own.endpoints });
  await using cleanup = new Cleanup();
  const ways = await Promise.all(own.endpoints.map((endpoint) => TcpProxy.start(endpoint)));
  for (const way of ways) cleanup.add(() => way[Symbol.asyncDispose]());
  await using watcher = createClient({ endpoints: ways.map(({ address }) => address), discover: false });
  await writer.create('/n', '0');
  // Do a linearizable read first. Otherwise a lagging server would report the creation of the znode
  // to the watch.
  await watcher.get('/n');
  const watch = watcher.watch('/n', { scope: 'subtree' });
  await watch.ready();
  const written: string[] = [];
  let done = false;
  const writing = (async () => {
    for (let i = 0; !done; i += 1) {
      const patiently = { timeoutMs: PATIENCE_MS };
      const { zxid, path } = await writer.create('/n/e-', null, { sequential: true, ...patiently });
      written.push(`created ${path} ${zxid}`);
      written.push(`set /n ${(await writer.set('/n', String(i), patiently)).zxid}`);
      if (i % 2 === 0) written.push(`deleted ${path} ${(await writer.delete(path, patiently)).zxid}`);
    }
    return (await writer.set('/n', 'the last')).zxid;
  })();
  const seen: string[] = [];
  const reading = (async () => {
    for await (const step of watch.steps()) {
      seen.push(...linesOf(step));
      if (done && step.zxid >= (await writing)) return;
    }
  })();
  const untilWritten = (more: number): Promise<unknown> => {
    const atLeast = written.length + more;
    return until(() => written.length >= atLeast);
  };
  const epochs = new Set<number>();
  for (let round = 0; round < elections; round += 1) {
    await untilWritten(10);
    // Drop all events to the watcher, before and after the election, until its connection is cut
    // and it resumes the watch.
    for (const way of ways) way.muted = true;
    await untilWritten(10);
    const leader = await own.untilLeader();
    await own.kill([leader]);
    epochs.add(own.server(await own.untilLeader()).status().epoch);
    await untilWritten(10);
    for (const way of ways) way.cut();
    const again = await own.start(leader);
    await again.ready;
  }
  done = true;
  await reading;
  expect(epochs.size).toBe(elections);
  expect(seen).toEqual([...written, `set /n ${await writing}`]);
});

describe('a write whose response is lost', () => {
  let proxy: TcpProxy;
  let lossy: Client;
  let session: Session;
  let leader: number;

  beforeAll(async () => {
    leader = await cluster.untilLeader();
    proxy = await TcpProxy.start(cluster.endpoints[leader - 1]!);
    lossy = createClient({ endpoints: [proxy.address], discover: false, timeoutMs: NEVER_MS });
    session = await lossy.session({ timeoutMs: PATIENCE_MS });
    await client.create('/lost', 'x');
  });

  afterAll(async () => {
    await lossy.close();
    await proxy[Symbol.asyncDispose]();
  });

  const applied = async (): Promise<bigint> => (await client.cluster.status({ serverId: leader })).appliedZxid;

  /**
   * Cuts the connection after the write is applied and before its response is delivered.
   *
   * @returns The result that the caller received, and the zxid of the write.
   */
  async function loseReply<T>(write: () => Promise<T>): Promise<{ answer: T; zxid: bigint }> {
    // Establish the stream and the connection for unary calls before responses are dropped.
    await lossy.exists('/lost');
    await session.exists('/lost');
    const before = await applied();
    proxy.muted = true;
    const writing = write();
    await until(async () => (await applied()) > before);
    const zxid = await applied();
    proxy.cut();
    return { answer: await writing, zxid };
  }

  it.each(CREATE_MODES.slice(0, sample(1, Infinity)))(
    'a create whose response is lost is applied once and returns its original result: %s',
    async (mode) => {
      const ttlMs = mode.startsWith('ttl') ? 1_000_000 : undefined;
      const { stat: parent } = await client.get('/lost');
      const { answer, zxid } = await loseReply(() => session.create(`/lost/${mode}-`, 'x', { mode, ttlMs }));
      const suffix = mode.endsWith('Sequential') ? String(parent.cversion).padStart(10, '0') : '';
      expect(answer).toMatchObject({ zxid, path: `/lost/${mode}-${suffix}`, created: true });
      const found = (await client.get(answer.path)).stat;
      expect(found).toEqual(answer.stat);
      expect(found).toMatchObject({ czxid: zxid, mzxid: zxid, version: 0 });
      expect(await client.exists('/lost')).toMatchObject({
        cversion: parent.cversion + 1,
        numChildren: parent.numChildren + 1,
      });
    },
  );

  it('a set whose response is lost is applied once and returns its original result', async () => {
    await client.create('/lost/set', '0');
    const { answer, zxid } = await loseReply(() => lossy.set('/lost/set', '1'));
    expect(answer).toMatchObject({ zxid, stat: { version: 1, mzxid: zxid } });
    expect((await client.get('/lost/set')).stat).toEqual(answer.stat);
  });

  it('a put, or a create with parents, whose response is lost is applied once and returns its original result', async () => {
    const put = await loseReply(() => lossy.put('/lost/put/a', '0'));
    expect(put.answer).toMatchObject({ zxid: put.zxid, created: true, stat: { version: 0 } });
    const create = await loseReply(() => lossy.create('/lost/parents/', '0', { parents: true, sequential: true }));
    expect(create.answer).toMatchObject({ zxid: create.zxid, path: '/lost/parents/0000000000' });
    expect([(await client.get('/lost/put/a')).stat.version, (await client.count('/lost/parents')).count]).toEqual([
      0, 1,
    ]);
  });

  it('a conditional set whose response is lost is applied once and returns its original result', async () => {
    await client.create('/lost/conditional', '0');
    const { answer, zxid } = await loseReply(() => lossy.set('/lost/conditional', '1', { version: 0 }));
    expect(answer).toMatchObject({ zxid, stat: { version: 1, mzxid: zxid } });
  });

  it('a delete whose response is lost is applied once and returns its original result', async () => {
    await client.create('/lost/deleted');
    const { answer, zxid } = await loseReply(() => lossy.delete('/lost/deleted'));
    expect(answer).toMatchObject({ zxid });
    expect(await client.exists('/lost')).toMatchObject({ pzxid: zxid });
    expect(await failure(lossy.delete('/lost/deleted'))).toMatchObject({ code: 'NO_NODE' });
  });

  it('a recursive delete whose response is lost is applied once and returns its original result', async () => {
    await client.transaction().create('/lost/tree').create('/lost/tree/a').create('/lost/tree/a/b').commit();
    const { answer, zxid } = await loseReply(() => lossy.deleteRecursive('/lost/tree'));
    expect(answer).toMatchObject({ zxid, deleted: 3 });
    expect(await client.exists('/lost/tree')).toBeUndefined();
  });

  it('a transaction whose response is lost is applied once and returns its original result', async () => {
    await client.create('/lost/txn', '0');
    const { answer, zxid } = await loseReply(() =>
      lossy
        .transaction()
        .set('/lost/txn', '1')
        .create('/lost/txn/n-', null, { sequential: true })
        .create('/lost/txn/gone')
        .delete('/lost/txn/gone')
        .commit(),
    );
    expect(answer).toMatchObject({
      zxid,
      committed: true,
      results: [{ kind: 'set' }, { path: '/lost/txn/n-0000000000' }, {}, {}],
    });
    expect(await client.exists('/lost/txn')).toMatchObject({ version: 1, mzxid: zxid, numChildren: 1 });
  });

  it('a quota change whose response is lost is applied once and returns its original result', async () => {
    await client.create('/lost/bounded');
    const { answer, zxid } = await loseReply(() => lossy.setQuota('/lost/bounded', { countHard: 7 }));
    expect(answer).toMatchObject({ zxid });
    expect(await client.quota('/lost/bounded')).toMatchObject({ quota: { countHard: 7 } });
  });

  it('a register write or guess whose response is lost is applied once and returns its original result', async () => {
    const first = await client.register.write('0');
    const written = await loseReply(() => lossy.register.write('1'));
    expect(written.answer).toMatchObject({ zxid: written.zxid, version: first.version + 1 });
    const { guesses } = await client.register.read();
    const guessed = await loseReply(() => lossy.register.guess('1'));
    expect(guessed.answer).toMatchObject({ zxid: guessed.zxid, matched: true });
    expect(await client.register.read()).toMatchObject({ version: first.version + 1, guesses: guesses + 1n });
  });

  it('a rejected write whose response is lost returns its original error', async () => {
    const { answer, zxid } = await loseReply(() => failure(lossy.create('/lost')));
    expect(answer).toMatchObject({ code: 'NODE_EXISTS', outcome: 'rejected', zxid });
  });

  it(
    'a write fails with an unknown outcome if its session expires before the response arrives',
    { tags: 'slow' },
    async () => {
      await using own = await TcpProxy.start(cluster.endpoints[leader - 1]!);
      await using cutOff = createClient({ endpoints: [own.address], discover: false });
      const sessions = cluster.server(leader).status().sessions;
      const ending = await cutOff.session({ timeoutMs: 2_000 });
      await ending.exists('/lost');
      const before = await applied();
      own.muted = true;
      const writing = failure(ending.create('/lost/untold'));
      await until(async () => (await applied()) > before);
      expect(await writing).toMatchObject({ code: 'SESSION_EXPIRED', outcome: 'unknown', path: '/lost/untold' });
      expect(await client.exists('/lost/untold')).toBeDefined();
      expect(await failure(ending.create('/lost/late'))).toMatchObject({ outcome: 'rejected' });
      // The session expires on the client first, so wait until the server has expired it too.
      await until(() => cluster.server(leader).status().sessions === sessions);
    },
  );

  it('opening or closing a session is applied once and returns its original result if the response is lost', async () => {
    const sessions = (): number => cluster.server(leader).status().sessions;
    // Establish the stream on which sessions are opened before responses are dropped.
    await (await lossy.session()).close();
    const before = sessions();
    const { answer: opened, zxid: openedAt } = await loseReply(() => lossy.session({ timeoutMs: 120_000 }));
    expect(opened.id).toBe(openedAt);
    expect(sessions()).toBe(before + 1);
    await opened.create('/lost/owned', null, { mode: 'ephemeral' });
    // The server reports that the session is gone, so the client does not wait for a timeout.
    const { zxid: closedAt } = await eventually(
      'the close',
      loseReply(() => opened.close()),
    );
    expect(opened.state).toBe('closed');
    expect(await client.exists('/lost')).toMatchObject({ pzxid: closedAt });
    expect(await client.exists('/lost/owned')).toBeUndefined();
    expect(sessions()).toBe(before);
  });
});

/** A group of clients of one cluster that are closed together. */
class Clients implements AsyncDisposable {
  readonly all: readonly Client[];

  constructor({ endpoints }: Cluster, count: number) {
    this.all = Array.from({ length: count }, () => createClient({ endpoints, timeoutMs: PATIENCE_MS }));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((each) => each.close()));
  }
}

/** Starts a process that holds a lock in the cluster that these tests share. */
async function startHolder(path: string): Promise<RunningProgram> {
  const words = [cluster.endpoints.join(','), path, '/guarded', String(TIMEOUT_MS)];
  const holder = await startProgram('lock-holder.ts', words);
  try {
    await holder.line('held');
    return holder;
  } catch (error) {
    await holder[Symbol.asyncDispose]();
    throw error;
  }
}

function tokenOf({ token }: { readonly token?: unknown }): bigint {
  return BigInt(String(token));
}

function linesOf(step: WatchStep): string[] {
  if (step.kind !== 'events') return step.kind === 'reset' ? ['reset'] : [];
  return step.events.map(({ type, path, zxid }) => `${type} ${path} ${zxid}`);
}
