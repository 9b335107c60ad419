import { create, toBinary } from '@bufbuild/protobuf';
import { AttachResponseSchema } from '@zkl/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SteadyClock } from '../../../client/session/sleep-aware-clock.ts';
import { ZklSession } from '../../../client/session/zkl-session.ts';
import { StreamServer } from '../../../testing/fake-stream-server.ts';
import type { OpenChannel } from '../../../transport/channel/channel.ts';
import { STREAMING } from './node-streaming-parts.ts';
import { ClusterAccess } from '../../cluster-access.ts';
import { resolveOptions } from '../../shared/resolve-options.ts';

const FOLLOWER_WELCOME = toBinary(
  AttachResponseSchema,
  create(AttachResponseSchema, { welcome: { layout: 1, header: { zxid: 1n, serverId: 2, leaderId: 1, epoch: 1 } } }),
);

it.each([100, 1_100])('a session that loses the leader attaches to a follower that takes %i ms', async (welcomeMs) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const leader = new StreamServer();
  const open: OpenChannel = (target) => {
    const channel = leader.open(target);
    if (target.url.endsWith(':1')) return channel;
    return {
      ...channel,
      // The follower is slow, but it answers pings.
      get aliveAtMs() {
        return performance.now();
      },
      openStream: (_method, listener) => {
        const timer = setTimeout(() => listener.onMessage(FOLLOWER_WELCOME), welcomeMs);
        return { send: () => true, defer: setImmediate, close: () => clearTimeout(timer) };
      },
    };
  };
  const access = new ClusterAccess(
    resolveOptions({ endpoints: ['127.0.0.1:1'] }, { discover: false }),
    open,
    STREAMING,
  );
  const clock = new SteadyClock();
  const session = new ZklSession(access, {
    id: { epoch: 1, counter: 1 },
    secret: new Uint8Array(32),
    timeoutMs: 60_000,
    clock,
    endsWithConnection: false,
    sentAtMs: clock.nowMs(),
    onEnd: () => undefined,
  });
  onTestFinished(() => {
    session.abandon();
    access.close();
  });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(session.state).toBe('connected');
  const members = [1, 2].map((serverId) => ({ serverId, address: `127.0.0.1:${serverId}` }));
  access.router.learnMembers({ members, membersZxid: 0n });
  access.router.byServerId(2)!.proved(true);

  leader.cut();
  expect(session.state).toBe('suspended');
  await vi.advanceTimersByTimeAsync(5_000);
  expect(session.state).toBe('connected');
});
