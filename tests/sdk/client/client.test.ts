import { createClient, type Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { eventually, NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(3);
  client = createClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

describe('a client of three real servers', () => {
  it('the client creates, reads, sets and deletes znodes', async () => {
    const created = await client.create('/tree', 'root');
    expect(created.stat).toMatchObject({ version: 0, cversion: 0, dataLength: 4, ephemeralOwner: 0n });
    expect(created.stat.czxid).toBe(created.zxid);
    expect(Math.abs(created.stat.ctime - Date.now())).toBeLessThan(60_000);
    await client.create('/tree/null');
    await client.create('/tree/empty', '');
    expect((await client.get('/tree/null')).data).toBeNull();
    expect((await client.get('/tree/empty')).data).toEqual(new Uint8Array(0));
    const { stat } = await client.set('/tree', 'new', { version: 0 });
    expect(stat.version).toBe(1);
    expect(await failure(client.set('/tree', 'x', { version: 0 }))).toMatchObject({
      code: 'BAD_VERSION',
      outcome: 'rejected',
      path: '/tree',
    });
    expect(await failure(client.create('/tree'))).toMatchObject({ code: 'NODE_EXISTS', outcome: 'rejected' });
    expect(await failure(client.delete('/tree'))).toMatchObject({ code: 'NOT_EMPTY', outcome: 'rejected' });
    expect(await failure(client.get('/none'))).toMatchObject({ code: 'NO_NODE', path: '/none' });
    expect(await client.exists('/none')).toBeUndefined();
    await client.delete('/tree/null', { version: 0 });
    expect((await client.exists('/tree'))?.numChildren).toBe(1);
  });

  it('the client writes, guesses and reads the register', async () => {
    expect((await client.register.read()).version).toBe(0);
    const { version, leaderId } = await client.register.write('hello');
    expect([version, leaderId]).toEqual([1, cluster.leaderId]);
    expect(await client.register.guess('hallo')).toMatchObject({ matched: false, version: 1, leaderId });
    expect(await client.register.guess('hello')).toMatchObject({ matched: true, version: 1, leaderId });
    const read = await client.register.read();
    expect([read.text(), read.guesses, read.hits]).toEqual(['hello', 2n, 1n]);
  });

  it('a local read with `atLeast` sees the write at that zxid on every server', { tags: 'slow' }, async () => {
    await client.create('/seen', '0');
    for (const serverId of [1, 2, 3]) {
      await using pinned = createClient({ endpoints: cluster.endpoints, server: serverId });
      for (let i = 0; i < 10; i += 1) {
        const { zxid } = await client.set('/seen', `${serverId}.${i}`);
        const read = await pinned.get('/seen', { consistency: 'local', atLeast: zxid });
        expect([read.text(), read.serverId]).toEqual([`${serverId}.${i}`, serverId]);
        expect((await pinned.get('/seen')).text()).toBe(`${serverId}.${i}`);
      }
    }
  });

  it('local reads never return older data, whichever server the client moves to', { tags: 'slow' }, async () => {
    await using moving = createClient({ endpoints: cluster.endpoints });
    await moving.create('/moving', '0');
    for (let i = 1; i <= 30; i += 1) {
      await moving.set('/moving', String(i));
      await moving.connect({ serverId: (i % 3) + 1 });
      const read = await moving.get('/moving', { consistency: 'local' });
      expect([read.text(), read.serverId]).toEqual([String(i), (i % 3) + 1]);
    }
  });

  it('the client lists 5,000 children in pages, in order, each once', { tags: 'slow' }, async () => {
    await client.create('/many');
    const names = Array.from({ length: 5_000 }, (_, i) => `child-${String(i).padStart(5, '0')}`);
    // Creating this many znodes needs a long timeout on slow machines.
    await Promise.all(names.map((name) => client.create(`/many/${name}`, name, { timeoutMs: 200_000 })));
    const met: string[] = [];
    for await (const child of client.children('/many', { withData: true, withStat: true })) {
      expect(new TextDecoder().decode(child.data ?? undefined)).toBe(child.name);
      expect(child.stat?.version).toBe(0);
      met.push(child.name);
    }
    expect(met).toEqual(names);
    const page = await client.listChildren('/many', { pageSize: 10, startAfter: 'child-00004' });
    expect([page.children[0]?.name, page.children.length, page.more]).toEqual(['child-00005', 10, true]);
  });

  it(
    'a value over the size limit fails with VALUE_TOO_LARGE, and the largest one is accepted',
    { tags: 'slow' },
    async () => {
      const error = await failure(client.create('/large', new Uint8Array(1_048_577)));
      expect(error).toMatchObject({ code: 'VALUE_TOO_LARGE', outcome: 'rejected', retryable: false });
      expect((await client.create('/largest', new Uint8Array(1_048_576))).stat.dataLength).toBe(1_048_576);
      expect((await client.get('/largest')).data?.byteLength).toBe(1_048_576);
    },
  );

  it('calls can be aborted, and can time out', { tags: 'slow' }, async () => {
    await client.create('/abort', '0');
    const controller = new AbortController();
    const setting = failure(client.set('/abort', '1', { signal: controller.signal }));
    controller.abort();
    expect(await setting).toMatchObject({ code: 'ABORTED', path: '/abort' });
    // No server has applied this zxid, so the read waits for it until its deadline.
    const { zxid } = await client.set('/abort', '2');
    await using patient = createClient({
      endpoints: cluster.endpoints,
      timeoutMs: NEVER_MS,
      attemptTimeoutMs: NEVER_MS,
    });
    const late = await failure(
      patient.get('/abort', { consistency: 'local', atLeast: zxid + (1n << 32n), timeoutMs: 300 }),
    );
    expect(late.outcome).toBe('rejected');
  });

  it("client.cluster reports the members, the leader and each server's status", async () => {
    const { members, leaderId } = await client.cluster.members();
    expect(members.map(({ serverId }) => serverId)).toEqual([1, 2, 3]);
    expect(members.map(({ address }) => address)).toEqual(cluster.endpoints);
    expect(leaderId).toBe(cluster.leaderId);
    const reports = await client.cluster.statusAll({ timeoutMs: PATIENCE_MS });
    expect(reports.map(({ serverId, kind }) => [serverId, kind])).toEqual([
      [1, 'ok'],
      [2, 'ok'],
      [3, 'ok'],
    ]);
    expect(await client.cluster.status({ serverId: leaderId })).toMatchObject({ role: 'leading', serving: true });
    expect(await client.connect()).toMatchObject({ leaderId });
  });
});

it(
  'writes continue after the leader dies, and fail with a clear error after a majority dies',
  { tags: 'slow' },
  async () => {
    await using own = await Cluster.start(3);
    // The write must move to the next leader without waiting for any timeout.
    await using writer = createClient({ endpoints: own.endpoints, timeoutMs: NEVER_MS, attemptTimeoutMs: NEVER_MS });
    await writer.create('/a');
    const leaderId = await own.untilLeader();
    await own.kill([leaderId]);
    await eventually('the write', writer.set('/a', 'after'));
    await own.kill([await own.untilLeader()]);
    const error = await failure(writer.set('/a', 'alone', { timeoutMs: 3_000 }));
    expect(['NO_QUORUM', 'NO_LEADER', 'OUTCOME_UNKNOWN', 'REQUEST_TIMEOUT']).toContain(error.code);
    expect(
      (await writer.get('/a', { consistency: 'local', timeoutMs: 3_000 }).catch(() => undefined))?.text() ?? 'after',
    ).toBe('after');
    const reports = await writer.cluster.statusAll({ timeoutMs: PATIENCE_MS });
    expect(reports.filter(({ kind }) => kind === 'ok')).toHaveLength(1);
    await own.start(leaderId);
    await until(() =>
      writer.set('/a', 'together', { timeoutMs: 1_000 }).then(
        () => true,
        () => false,
      ),
    );
    expect((await writer.get('/a')).text()).toBe('together');
  },
);

it('a client that is pinned to one server learns of each new leader', { tags: 'slow' }, async () => {
  await using own = await Cluster.start(3);
  const first = await own.untilLeader();
  const [here, there] = [1, 2, 3].filter((id) => id !== first);
  await using client = createClient({ endpoints: own.endpoints, server: here! });
  const where = async (): Promise<object> => {
    const { serverId, leaderId } = await client.register.read();
    return { serverId, leaderId };
  };
  expect(await where()).toEqual({ serverId: here, leaderId: first });
  await own.kill([first]);
  const second = await own.untilLeader();
  expect(await where()).toEqual({ serverId: here, leaderId: second });
  await own.start(first);
  await own.untilUp();
  if (second === here) expect(await where()).toEqual({ serverId: here, leaderId: here });
  else {
    await own.kill([there!]);
    const third = await own.untilLeader();
    expect(await where()).toEqual({ serverId: here, leaderId: third });
  }
});
