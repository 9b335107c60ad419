/** The process that attacks: its work must not slow down the clocks of the one that measures. */
import { setTimeout as delay } from 'node:timers/promises';
import { attacks } from './attacks.js';

/** What it is told, and what it answers with when the time is over. */
export interface AttackOrder {
  readonly name: string;
  readonly port: number;
  readonly ms: number;
  readonly scale: number;
}

let onServed = (): void => undefined;

process.on('message', (order: AttackOrder | 'served') => {
  if (order === 'served') return onServed();
  const end = new AbortController();
  // The attack lasts until the other client has been served, and at least for its time.
  void Promise.all([delay(order.ms), new Promise<void>((resolve) => (onServed = resolve))]).then(() => end.abort());
  void attacks[order.name]?.(order.port, end.signal, order.scale).then((count) => process.send?.({ count }));
});
process.on('uncaughtException', () => undefined);
process.on('disconnect', () => process.exit());
process.send?.('ready');
