import { expect, it, onTestFinished, vi } from 'vitest';
import { startScriptedSession, track } from '../../testing/scripted-cluster.ts';
import { advance } from '../../testing/scripted-stream.ts';
import { OperationQueue } from './operation-queue.ts';

it('an assertion that fails during a reconnect closes the client, which sends nothing more', async () => {
  vi.stubGlobal(Symbol.for('zkl.onFailedAssertion'), () => undefined);
  const { cluster, session, events } = await startScriptedSession();
  // The bug: the operations of a lost stream stay in flight.
  const onDown = vi.spyOn(OperationQueue.prototype, 'onDown').mockReturnValue();
  onTestFinished(() => {
    onDown.mockRestore();
    vi.unstubAllGlobals();
  });
  const sent = track(session.delete('/sent'));
  cluster.pause();
  await cluster.cut();
  const queued = track(session.delete('/queued'));
  await cluster.resume();
  await advance();
  expect([sent.status, queued.status]).toEqual(['CLIENT_CLOSED unknown', 'CLIENT_CLOSED rejected']);
  expect(String(session.signal.reason)).toContain('a stream opens with nothing in flight');
  expect(cluster.stream).toMatchObject({ received: [], isClosed: true });
  expect(events).toContain('client_failed');
});
