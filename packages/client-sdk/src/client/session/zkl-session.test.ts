import { afterEach, describe, expect, it, vi } from 'vitest';
import { STREAMING } from '../../engine/stream/connection/node-streaming-parts.ts';
import { ClusterAccess } from '../../engine/cluster-access.ts';
import { resolveOptions } from '../../engine/shared/resolve-options.ts';
import { StreamServer } from '../../testing/fake-stream-server.ts';
import type { SessionState } from '../api/session.ts';
import { SteadyClock } from './sleep-aware-clock.ts';
import { ZklSession } from './zkl-session.ts';

const ended: (() => void)[] = [];

afterEach(() => {
  for (const end of ended.splice(0)) end();
});

/** A session that is connected, and the changes of its state from then on. */
async function start() {
  const server = new StreamServer();
  const options = resolveOptions({ endpoints: ['127.0.0.1:1'], discover: false }, { discover: false });
  const clusterAccess = new ClusterAccess(options, server.open, STREAMING);
  const clock = new SteadyClock();
  const session = new ZklSession(clusterAccess, {
    id: { epoch: 1, counter: 1 },
    secret: new Uint8Array(32),
    timeoutMs: 60_000,
    clock,
    endsWithConnection: false,
    sentAtMs: clock.nowMs(),
    onEnd: () => undefined,
  });
  ended.push(() => {
    session.abandon();
    clusterAccess.close();
  });
  const until = (condition: () => void) => vi.waitFor(condition, { timeout: 10_000, interval: 2 });
  await until(() => expect(session.state).toBe('connected'));
  const states: SessionState[] = [];
  session.onState((state) => states.push(state));
  return { server, session, states, until };
}

describe('the state of a session', () => {
  it('stays as it is when a write is refused for good', async () => {
    const { server, session, states } = await start();
    server.fill('MEMORY_FULL');
    await expect(session.delete('/a')).rejects.toMatchObject({ code: 'MEMORY_FULL', outcome: 'rejected' });
    // The stream stays too: a new one would not be welcomed, and so bring no answer.
    await expect(session.delete('/a')).rejects.toMatchObject({ code: 'MEMORY_FULL', outcome: 'rejected' });
    expect(server.waiting.size).toBe(0);
    expect(session.state).toBe('connected');
    server.recover();
    await session.delete('/b');
    expect(server.applied).toEqual(['/b']);
    expect(states).toEqual([]);
  });

  it('stays as it is while a write that was refused waits to be sent again', async () => {
    const { server, session, states, until } = await start();
    server.fill('DISK_FULL');
    const deleting = session.delete('/a');
    await until(() => expect(server.waiting.size).toBe(1));
    expect(session.state).toBe('connected');
    server.recover();
    await deleting;
    expect(states).toEqual([]);
  });

  it('tells when no stream comes to stand after a refusal', async () => {
    const { server, session, states, until } = await start();
    server.fill('MEMORY_FULL');
    // The write behind the refused one goes again, on a new stream.
    const [refused, behind] = [session.delete('/a'), session.delete('/b')];
    await expect(refused).rejects.toMatchObject({ code: 'MEMORY_FULL' });
    await until(() => expect(server.waiting.size).toBe(1));
    server.cut();
    await until(() => expect(states).toEqual(['suspended']));
    server.recover();
    await until(() => expect(states).toEqual(['suspended', 'connected']));
    await behind;
    expect(server.applied).toEqual(['/b']);
  });
});
