import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocketServer, type WebSocket } from 'ws';
import { Connections } from './connections.ts';

test('a request to an owner that never replies fails after 8 s', async () => {
  const owner = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  const peers = new Connections();
  onTestFinished(() => {
    vi.useRealTimers();
    peers.close();
    owner.close();
  });
  await once(owner, 'listening');
  const address = `ws://127.0.0.1:${(owner.address() as AddressInfo).port}`;

  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const reply = peers.send(address, { room: 'a', id: '1', text: 'hello' });
  const [socket] = (await once(owner, 'connection')) as [WebSocket];
  await once(socket, 'message');
  vi.advanceTimersByTime(8_000);
  expect(await reply).toEqual({ error: 'no reply in time', canRetry: true });
});

test('a request fails at once when 10,000 wait for the same owner', async () => {
  const owner = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  const peers = new Connections();
  onTestFinished(() => (peers.close(), owner.close()));
  await once(owner, 'listening');
  const address = `ws://127.0.0.1:${(owner.address() as AddressInfo).port}`;

  const send = () => peers.send(address, { room: 'a', id: '1', text: 'hello' });
  for (let count = 0; count < 10_000; count++) void send();
  expect(await send()).toEqual({
    error: 'too many requests wait for a reply',
    canRetry: true,
  });
});
