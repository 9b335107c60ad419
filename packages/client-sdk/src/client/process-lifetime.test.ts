import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { ProcessHold } from '../base/runtime/keep-process-alive.ts';
import { startScripted, startScriptedSession, track, trackWatch } from '../testing/scripted-cluster.ts';
import { advance, DONE, WATCHING } from '../testing/scripted-stream.ts';
import { INTERNALS } from './internals.ts';

const holds = new Set<ProcessHold>();
const mayExit = (): boolean => holds.size === 0;

beforeEach(() => {
  holds.clear();
  const spy = vi.spyOn(ProcessHold.prototype, 'set').mockImplementation(function (this: ProcessHold, isHeld) {
    if (isHeld) holds.add(this);
    else holds.delete(this);
  });
  return () => spy.mockRestore();
});

it.each(['watch', 'client'])('a watch keeps the process alive until the %s is closed', async (closed) => {
  const { cluster, client } = startScripted();
  const { watch } = trackWatch(client, '/a');
  await cluster.reply(WATCHING);
  expect(mayExit()).toBe(false);
  await (closed === 'watch' ? watch : client).close();
  expect(mayExit()).toBe(true);
});

it('a session keeps the process alive while it is in use or closing', async () => {
  const { cluster, session } = await startScriptedSession();
  expect(mayExit()).toBe(false);
  trackWatch(session, '/a');
  for (const isIdle of [true, false, true]) {
    session.setIdle(isIdle);
    expect(mayExit()).toBe(isIdle);
  }
  track(session.close());
  expect(mayExit()).toBe(false);
  await cluster.reply(WATCHING, DONE);
  session.setIdle(false);
  expect(mayExit()).toBe(true);
});

it('a session lets the process exit once a shutdown has stopped waiting for a function', async () => {
  const { client, session } = await startScriptedSession({ timeoutMs: 60_000 });
  const { drain } = client[INTERNALS];
  onTestFinished(drain.start({ name: 'A late function' }));
  track(client.close());
  await advance(drain.timeoutMs);
  expect(mayExit()).toBe(true);
  session.setIdle(false);
  expect([mayExit(), session.state]).toEqual([true, 'connected']);
  session.abandon();
});
