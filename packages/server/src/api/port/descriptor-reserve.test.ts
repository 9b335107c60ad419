import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { DescriptorReserve } from './descriptor-reserve.ts';

function socketOf(fd: number): Socket {
  const destroy = () => Object.assign(socket, { destroyed: true });
  const socket: Socket = Object.assign(new EventEmitter(), { _handle: { fd }, destroyed: false, destroy }) as never;
  return socket;
}

it.each([
  [1_024, 983, true, 'anyClient'],
  [1_024, 984, true, 'smallOwner'],
  [1_024, 992, true, 'noClient'],
  [1_024, 1_011, true, 'noClient'],
  [1_024, 1_012, false, 'noClient'],
  [64, 43, true, 'anyClient'],
  [64, -1, true, 'anyClient'],
  [undefined, 100_000, true, 'anyClient'],
])('with the limit %s, descriptor %i is kept: %s, for %s', (limit, fd, isKept, use) => {
  const reserve = new DescriptorReserve(2, () => limit);
  expect([reserve.enter(socketOf(fd)), reserve.useOf(socketOf(fd))]).toEqual([isKept, use]);
});

it('replaces the oldest connection in the reserve, but no client and no authenticated peer', () => {
  const reserve = new DescriptorReserve(2, () => 1_024);
  const sockets = [991, 992, 993, 994, 995, 1_020].map(socketOf);
  for (const socket of sockets) {
    reserve.enter(socket);
    if (socket === sockets[1]) reserve.keep(socket);
  }
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false, true, true, false, false]);
});
