import { describe, expect, it, vi } from 'vitest';
import { INTERNALS } from '../../../client/internals.ts';
import { startScripted, track, trackAbortable, trackWatch } from '../../../testing/scripted-cluster.ts';
import { ABSENT, advance, DELETED, failed, refused, type ScriptedStream } from '../../../testing/scripted-stream.ts';

const MINUTE_MS = 60_000;
const NEW_ID = { requestId: 1, answeredThrough: 0 };

/** A client whose write number 1 has been applied. */
async function start() {
  const { cluster, client } = startScripted({ discover: false });
  track(client.delete('/first'));
  await cluster.reply(DELETED);
  const { clientId } = cluster.stream.writeIds[0]!;
  const expectNewId = (): void => {
    expect(cluster.stream.writeIds.at(-1)).toMatchObject(NEW_ID);
    expect(cluster.stream.writeIds.at(-1)!.clientId).not.toBe(clientId);
  };
  return { cluster, client, clientId, expectNewId };
}

it('unanswered calls are resent in order and with their numbers', async () => {
  const { cluster, client, clientId } = await start();
  const all = track(Promise.all([client.delete('/a'), client.delete('/b'), client.exists('/c'), client.delete('/d')]));
  await cluster.reply(DELETED);
  await cluster.cut();
  expect(cluster.stream.received).toEqual(['delete /b', 'read /c', 'delete /d']);
  expect(cluster.stream.writeIds).toEqual([3, 4].map((requestId) => ({ clientId, requestId, answeredThrough: 2 })));
  await cluster.reply(DELETED, ABSENT, DELETED);
  expect(all.status).toBe('resolved');
});

describe('the client id', () => {
  it('is replaced only after a pause in which the cluster could soon forget it', async () => {
    const { cluster, client, clientId, expectNewId } = await start();
    for (const minutes of [4, 4, 6]) {
      expect(cluster.stream.writeIds.at(-1)).toMatchObject({ clientId });
      await advance(minutes * MINUTE_MS);
      track(client.delete('/a'));
      await cluster.reply(DELETED);
    }
    expectNewId();
  });

  it('is kept through such a pause while a write is unanswered', async () => {
    const { cluster, client, clientId } = await start();
    track(client.delete('/a', { timeoutMs: 60 * MINUTE_MS }));
    await advance();
    using _ = vi.spyOn(performance, 'now').mockReturnValue(6 * MINUTE_MS);
    track(client.delete('/b'));
    await advance();
    expect(cluster.stream.writeIds.at(-1)).toEqual({ clientId, requestId: 3, answeredThrough: 1 });
  });

  it('is replaced when the cluster has forgotten it, and only a write in doubt fails', async () => {
    const { cluster, client, expectNewId } = await start();
    const abandoned = trackAbortable((options) => client.delete('/abandoned', options));
    const doubtful = track(client.delete('/doubtful'));
    await cluster.cut();
    await abandoned.abort();
    track(client.delete('/new'));
    await cluster.reply(failed('CLIENT_FORGOTTEN'));
    expect(doubtful.status).toBe('CLIENT_FORGOTTEN unknown');
    await cluster.cut();
    expect(cluster.stream.received).toEqual(['delete /new']);
    expectNewId();
  });

  it('is replaced if the only write is abandoned after all its attempts were refused', async () => {
    const { cluster, client, expectNewId } = await start();
    const write = trackAbortable((options) => client.delete('/abandoned', options));
    cluster.pause();
    await cluster.reply(refused('DISK_FULL'));
    await write.abort();
    track(client.delete('/next'));
    await advance(1_000);
    await cluster.resume();
    expect(write.status).toBe('ABORTED rejected');
    expect(cluster.stream.received).toEqual(['delete /next']);
    expectNewId();
  });

  it('is replaced if its first write is refused, because the cluster has not recorded it', async () => {
    const { cluster, client } = startScripted();
    track(client.delete('/refused'));
    await cluster.reply(refused('NO_AUTH'));
    track(client.delete('/next'));
    await advance();
    const [first, second] = cluster.stream.writeIds;
    expect(second).toMatchObject(NEW_ID);
    expect(second!.clientId).not.toBe(first!.clientId);
  });
});

describe('behind a write that was refused before it reached the log', () => {
  it('writes are resent with new numbers, and no later call overtakes them', async () => {
    const { cluster, client, clientId } = await start();
    const old = cluster.stream;
    const calls = [
      client.delete('/refused'),
      client.exists('/before'),
      client.delete('/resent'),
      client.exists('/behind'),
      client.delete('/forbidden'),
    ].map(track);
    await cluster.reply(refused('MEMORY_FULL'));
    track(client.delete('/later'));
    for (const reply of [ABSENT, refused('OUT_OF_ORDER'), ABSENT, refused('NO_AUTH')]) await cluster.reply(reply);
    const statuses = calls.map(({ status }) => status);
    expect(statuses).toEqual(['MEMORY_FULL rejected', 'resolved', 'pending', 'pending', 'NO_AUTH rejected']);
    expect(old.received).not.toContain('delete /later');
    expect(cluster.stream.received).toEqual(['delete /resent', 'read /behind', 'delete /later']);
    expect(cluster.stream.writeIds).toEqual([5, 6].map((requestId) => ({ clientId, requestId, answeredThrough: 4 })));
  });

  it('resent writes pause behind one that was refused too, but less after the cluster has accepted it', async () => {
    const { cluster, client } = await start();
    for (let index = 0; index < 6; index++) track(client.delete(`/${index}`));
    const [full, held] = [refused('MEMORY_FULL'), refused('OUT_OF_ORDER')];
    await cluster.reply(full, held, full, held, full, held);
    const sent = [cluster.stream.received.length];
    for (const replies of [[DELETED, DELETED], [DELETED]]) {
      await cluster.reply(...replies);
      sent.push(cluster.stream.received.length);
    }
    expect(sent).toEqual([2, 4, 5]);
  });

  it('the old number of a resent write is acknowledged, so that the cluster never applies it', async () => {
    const { cluster, client, clientId } = await start();
    for (const path of ['/refused', '/resent']) track(client.delete(path));
    await cluster.reply(refused('MEMORY_FULL'), refused('OUT_OF_ORDER'));
    expect(cluster.stream.writeIds).toEqual([{ clientId, requestId: 4, answeredThrough: 3 }]);
  });

  it('a write that is aborted was certainly not applied, and a watch gets its reply', async () => {
    const { cluster, client } = await start();
    track(client.delete('/refused'));
    const write = trackAbortable((options) => client.delete('/aborted', options));
    const loop = trackWatch(client, '/forbidden');
    await advance();
    track(client.exists('/unanswered'));
    await cluster.reply(refused('MEMORY_FULL'), refused('OUT_OF_ORDER'), refused('TOO_MANY_WATCHES'));
    await write.abort();
    expect([write.status, loop.status]).toEqual(['ABORTED rejected', 'TOO_MANY_WATCHES rejected']);
  });

  it('writes keep their results if an earlier attempt of it may have been applied', async () => {
    const { cluster, client } = await start();
    const [first, second] = [track(client.delete('/a')), track(client.delete('/b'))];
    await cluster.cut();
    await cluster.reply(refused('NO_AUTH'), DELETED);
    expect([first.status, second.status]).toEqual(['NO_AUTH unknown', 'resolved']);
  });
});

it.each([
  ['a write that failed in the log', 'delete', failed('NO_NODE')],
  ['a refused read', 'exists', refused('NO_AUTH')],
] as const)('the write behind %s is not repeated', async (_, method, reply) => {
  const { cluster, client } = await start();
  track(client[method]('/a'));
  const behind = track(client.delete('/b'));
  await cluster.reply(reply, DELETED);
  expect(behind.status).toBe('resolved');
});

it.each<[string, string, (stream: ScriptedStream) => void]>([
  ['rejected', 'a refusal', (stream) => stream.sendReplies(refused('NO_QUORUM'))],
  ['rejected', 'a goodbye', (stream) => stream.sendGoodbye('NO_QUORUM')],
  ['unknown', 'a failure in doubt', (stream) => stream.sendReplies({ ...refused('NO_QUORUM'), outcome: 'unknown' })],
])('an aborted write has the outcome %s after %s', async (outcome, _, fail) => {
  const { cluster, client } = await start();
  const write = trackAbortable((options) => client.delete('/a', options));
  await advance();
  cluster.pause();
  fail(cluster.stream);
  await write.abort();
  expect(write.status).toBe(`ABORTED ${outcome}`);
});

it('the late error of an aborted write does not affect the next call', async () => {
  const { cluster, client } = await start();
  const write = trackAbortable((options) => client.delete('/a', options));
  track(client.delete('/b'));
  await advance();
  await write.abort();
  expect(cluster.streams).toHaveLength(1);
  await cluster.reply(failed('NO_NODE'));
  await cluster.cut();
  expect(cluster.stream.received).toEqual(['delete /b']);
});

it('a rollback that another stream reports replaces the stream, and the id of an idle client', async () => {
  const { cluster, client, expectNewId } = await start();
  const old = cluster.stream;
  client[INTERNALS].caller!.clusterAccess.clusterUuids.onRollback(0);
  track(client.delete('/a'));
  await advance();
  expect(old.isClosed).toBe(true);
  expectNewId();
});

it('writes for data that were replaced fail, also behind an aborted one, and reads continue', async () => {
  const { cluster, client } = await start();
  const aborted = trackAbortable((options) => client.delete('/aborted', options));
  const write = track(client.delete('/a'));
  track(client.exists('/read'));
  await advance();
  await aborted.abort();
  cluster.view.history = new Uint8Array(16).fill(2);
  cluster.view.parentHistory = new Uint8Array(16).fill(3);
  await cluster.cut();
  expect(write.error).toMatchObject({ outcome: 'unknown' });
  expect(cluster.stream.received).toEqual(['read /read']);
});
