import { EventEmitter } from 'node:events';
import { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import { Owners } from '../../coordination/client-limits/per-owner-accounting.ts';
import { PORT_LIMITS } from '../../options/port-limits.ts';
import { ConnectionCaps } from './connection-caps.ts';
import { DescriptorReserve } from './descriptor-reserve.ts';
import { TlsMemory, type Capacity } from './tls-memory-limit.ts';

const MIB = 1 << 20;
const ATTEMPTS = 16_384;

/** A server with 1 GiB, whose memory does not shrink when connections close. */
function server(baseMib: number, connectionKib: number) {
  const sockets: EventEmitter[] = [];
  let peak = 0;
  const memory = new TlsMemory(
    () => 1_024 * MIB,
    () => baseMib * MIB + peak * connectionKib * 1_024,
  );
  const fill = (capacity: Capacity, isBurst = false): number => {
    while (sockets.length < ATTEMPTS && memory.capacity(isBurst ? sockets.length : 0) === capacity) {
      sockets.push(new EventEmitter());
      memory.add(sockets.at(-1)!);
      if (!isBurst) peak = Math.max(peak, sockets.length);
    }
    return sockets.length;
  };
  return { sockets, fill };
}

it.each([
  { baseMib: 100, connectionKib: 40, free: ATTEMPTS, withReserve: ATTEMPTS },
  { baseMib: 100, connectionKib: 64, free: 13_146, withReserve: 13_965 },
  { baseMib: 1_000, connectionKib: 64, free: 9_175, withReserve: 10_093 },
])('accepts $free connections of $connectionKib KiB beside $baseMib MiB', (row) => {
  const { fill } = server(row.baseMib, row.connectionKib);
  expect([fill('free'), fill('reserve')]).toEqual([row.free, row.withReserve]);
});

it('charges a burst in advance', () => {
  expect(server(100, 80).fill('free', true)).toBe(server(100, 80).fill('free'));
});

it('lets clients reconnect although the memory has not shrunk', () => {
  const { sockets, fill } = server(100, 64);
  const before = fill('free');
  for (const socket of sockets.splice(0)) socket.emit('close');
  expect(fill('free')).toBe(before);
});

it('keeps the reserve for an address with few connections', () => {
  const caps = new ConnectionCaps(
    PORT_LIMITS,
    new Owners({ connections: 100 }, silentLogger),
    new DescriptorReserve(1),
  );
  const capacities = ['none', 'reserve', 'reserve', 'free'] as const;
  const refusals = capacities.map((capacity) => caps.admitClient(new Socket(), capacity));
  expect(refusals).toEqual(['too-many-connections', undefined, 'too-many-connections', undefined]);
});
