// Heartbeats overtake the log on its way to a follower, which then lags behind their responses.
import { createHash, randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { createClient } from '@zkl/client-sdk';
import { connectRawClient, requests } from '@zkl/zookeeper/testing';
import { expect, onTestFinished, test } from 'vitest';
import { PATIENCE_MS, until } from '../support/until.ts';
import { startTrialCluster } from './faults/trial-cluster.ts';

async function start() {
  const servers = await startTrialCluster({ size: 3, network: { seed: 1 }, serverArgs: ['--zookeeper-enabled'] });
  const network = servers.network!;
  const leaderId = (await servers.cluster.leader()).id;
  const followerId = (leaderId % 3) + 1;
  const [leader, follower] = [network.endpoints[leaderId - 1]!, network.endpoints[followerId - 1]!];
  const writer = createClient({ endpoints: [leader], discover: false, timeoutMs: PATIENCE_MS });
  onTestFinished(async ({ task }) => {
    await writer.close();
    await servers.end({ keep: task.result?.state === 'fail' });
  });
  /** Delays the follower's log by 1.6 s. */
  const congest = async (): Promise<void> => {
    network.oneWay(leaderId, followerId, { mbitPerSecond: 5 });
    await writer.put('/large', new Uint8Array(1_000_000));
  };
  return { leader, follower, congest };
}

async function call(endpoint: string, method: string, request: object): Promise<Record<string, unknown>> {
  const response = await fetch(`http://${endpoint}/zkl.v1.SessionService/${method}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  return (await response.json()) as Record<string, unknown>;
}

test('a follower that has not applied the close of a session confirms no heartbeat of it', async () => {
  const { leader, follower, congest } = await start();
  const secret = randomBytes(16);
  const secretHash = createHash('sha256').update(secret).digest('base64');
  const { sessionId } = await call(follower, 'Open', { timeoutMs: 30_000, secretHash });
  const session = { sessionId, secret: secret.toString('base64') };
  expect(await call(follower, 'KeepAlive', { session })).toMatchObject({ timeoutMs: 30_000 });
  await congest();
  expect(await call(leader, 'Close', { session })).toHaveProperty('header');
  expect(JSON.stringify(await call(follower, 'KeepAlive', { session }))).toContain('SESSION_EXPIRED');
});

test('a ZooKeeper client gets the responses to its last write and to closeSession', async () => {
  const { follower, congest } = await start();
  const { client } = await until('a ZooKeeper session', async () => {
    const socket = connect(Number(follower.split(':')[1]), '127.0.0.1');
    onTestFinished(() => void socket.destroy());
    const opened = await connectRawClient(socket);
    return opened.connected && opened;
  });
  await congest();
  const write = client.send(requests.create('/last'));
  // Its heartbeat is batched, and so reaches the leader after the close.
  void client.send(requests.ping());
  const responses = await Promise.all([write, client.send(requests.closeSession())]);
  expect(responses.map(({ error }) => error)).toEqual([0, 0]);
});
