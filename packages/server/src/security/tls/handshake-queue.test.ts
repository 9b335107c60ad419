import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { HandshakeQueue } from './handshake-queue.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function queueOf(...addresses: string[]) {
  const begun: Socket[] = [];
  const limits = { activeMax: 2, checkIntervalMs: 100, idleChecksMax: 2, checksMax: 5 };
  const queue = new HandshakeQueue((socket) => begun.push(socket), limits);
  const sockets = addresses.map((remoteAddress) => {
    const destroy = (): boolean => (socket.destroyed = socket.emit('close'));
    const socket = Object.assign(new EventEmitter(), { remoteAddress, bytesRead: 0, destroyed: false, destroy });
    queue.add(socket as unknown as Socket);
    return socket;
  });
  vi.advanceTimersByTime(1);
  return { begun, sockets };
}

it('gives addresses their turns, up to the bound', () => {
  expect(queueOf('a', 'a', 'a', 'b').begun.map(({ remoteAddress }) => remoteAddress)).toEqual(['a', 'b']);
});

it('leaves slow handshakes alone while nobody waits', () => {
  const { sockets } = queueOf('a', 'a');
  vi.advanceTimersByTime(10_000);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false]);
});

it('ends a silent handshake first, and later one that trickles', () => {
  const [trickling, silent] = queueOf('a', 'a', 'a', 'a', 'a').sockets;
  setInterval(() => (trickling!.bytesRead += 1), 50);
  vi.advanceTimersByTime(350);
  expect([trickling?.destroyed, silent?.destroyed]).toEqual([false, true]);
  vi.advanceTimersByTime(300);
  expect(trickling?.destroyed).toBe(true);
});
