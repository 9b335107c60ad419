/**
 * The attacker runs as a separate process, so that its load does not delay the measuring process's
 * timers.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { attacks } from './attacks.ts';

/** The message that starts an attack. When the attack ends, the process replies with its count. */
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
  // The attack lasts for at least `order.ms`, and until the legitimate client has been served.
  void Promise.all([delay(order.ms), new Promise<void>((resolve) => (onServed = resolve))]).then(() => end.abort());
  void attacks[order.name]?.(order.port, end.signal, order.scale).then((count) => process.send?.({ count }));
});
process.on('uncaughtException', () => undefined);
process.on('disconnect', () => process.exit());
process.send?.('ready');
