import { expect, it, vi } from 'vitest';
import { startScriptedSession, track } from '../testing/scripted-cluster.ts';
import { advance, DELETED, refused } from '../testing/scripted-stream.ts';

async function start() {
  const { cluster, client, session } = await startScriptedSession();
  const expire = (): void => {
    vi.setSystemTime(Date.now() + session.timeoutMs);
    expect(session.state).toBe('expired');
  };
  const closesAfter = async (ms: number): Promise<number> => {
    await advance(ms);
    return cluster.calls.filter((name) => name === 'Close').length;
  };
  return { cluster, client, session, close: session.deferredClose, expire, closesAfter };
}

it.each(['expire', 'allow', 'release'] as const)('a session is closed once, and not before: %s', async (last) => {
  const { close, expire, closesAfter } = await start();
  const { [last]: lastStep, ...others } = { expire, allow: () => close.allow(), release: close.retain() };
  for (const step of Object.values<() => void>(others)) step();
  expect(await closesAfter(500)).toBe(0);
  lastStep();
  expect(await closesAfter(500)).toBe(1);
});

it("the close waits for the client's writes, and for work that began meanwhile", async () => {
  const { cluster, client, close, expire, closesAfter } = await start();
  track(client.delete('/a'));
  close.allow();
  expire();
  close.allow();
  expect(await closesAfter(300)).toBe(0);
  const release = close.retain();
  await cluster.reply(DELETED);
  expect(await closesAfter(300)).toBe(0);
  release();
  close.allow();
  expect(await closesAfter(300)).toBe(1);
});

it.each([
  ['ListMembers', 'NO_QUORUM', true],
  ['ListMembers', 'NO_AUTH', false],
  ['Close', 'silent', true],
  ['Close', 'SESSION_EXPIRED', false],
] as const)('if %s is %s, the close is retried: %s', async (method, failure, isRetried) => {
  const { cluster, close, expire, closesAfter } = await start();
  cluster.failures[method] = failure;
  close.allow();
  expire();
  const before = await closesAfter(100);
  expect(before).toBe(method === 'Close' ? 1 : 0);
  cluster.failures[method] = undefined;
  expect(await closesAfter(2_000)).toBe(before + Number(isRetried));
});

it('each attempt gives a slow cluster more time', async () => {
  const { cluster, close, expire, closesAfter } = await start();
  cluster.failures['Close'] = 'silent';
  close.allow();
  expire();
  expect(await closesAfter(1_400)).toBe(2);
});

it.each([
  ['timed out', 1],
  ['was refused', 0],
])("an owner's close that %s is repeated %i times", async (what, count) => {
  const { cluster, session, close, closesAfter } = await start();
  close.allow();
  track(session.close({ timeoutMs: 200 }));
  if (what === 'was refused') await cluster.reply(refused('NO_AUTH'));
  expect(await closesAfter(500)).toBe(count);
});

it('nothing is closed after a rollback, because another session may have the id', async () => {
  const { cluster, close, expire, closesAfter } = await start();
  expire();
  cluster.streams[0]!.send({ goodbye: { code: 'OTHER_HISTORY', retryable: true, rolledBack: true } });
  close.allow();
  expect(await closesAfter(500)).toBe(0);
});

it('a closed client sends nothing', async () => {
  const { cluster, client, close, expire } = await start();
  close.allow();
  expire();
  cluster.calls.length = 0;
  await client.close();
  await advance(500);
  expect(cluster.calls).toEqual([]);
});
