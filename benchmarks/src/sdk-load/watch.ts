import type { Client } from '@zkl/client-sdk';
import { Latencies } from '../latencies.ts';
import type { SdkClients } from './clients.ts';
import { keyOf, summaryOf, emit, type Args } from './protocol.ts';

/**
 * Spreads many watchers of one znode over the clients, and makes each change once all of them have
 * received the previous one. Each watcher is a listener, as in the peers' generators.
 */
export async function runWatch(args: Args, clients: SdkClients): Promise<void> {
  const watchers = args.number('watchers', 1_000);
  await clients.prepareKeys(1);
  let received = 0;
  let all: (() => void) | undefined;
  const follow = async (client: Client): Promise<void> => {
    const watch = client.watch(keyOf(0), { data: true });
    await watch.ready();
    const over = watch.forEach((event) => {
      if (event.type === 'set' && ++received === watchers) all?.();
    });
    over.catch((error: unknown) => {
      process.stderr.write(`a watch ended: ${String(error)}\n`);
      process.exit(1);
    });
  };
  await Promise.all(Array.from({ length: watchers }, (_, index) => follow(clients.of(index))));
  emit('ready');
  const writer = clients.another();
  await writer.get(keyOf(0));
  const latencies = new Latencies();
  const warmupMs = args.number('warmup-ms', 2_000);
  const beginMs = performance.now() + warmupMs;
  const endMs = beginMs + args.number('ms', 5_000);
  setTimeout(() => emit('start'), warmupMs);
  for (let sentMs = performance.now(); sentMs < endMs; sentMs = performance.now()) {
    received = 0;
    const allReceived = new Promise<void>((resolve) => (all = resolve));
    await writer.set(keyOf(0), clients.value);
    await allReceived;
    const nowMs = performance.now();
    if (sentMs > beginMs && nowMs < endMs) latencies.add(nowMs - sentMs);
  }
  const { ops = 0, ...durations } = summaryOf(latencies);
  emit('end', { ...durations, ops: ops * watchers, ms: endMs - beginMs });
}
