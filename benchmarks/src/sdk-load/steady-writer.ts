import { setTimeout as delay } from 'node:timers/promises';
import { Latencies } from '../latencies.ts';
import type { SdkClients } from './clients.ts';
import { epochMs, summaryOf, emit, type Args } from './protocol.ts';

/**
 * Writes at a steady rate until standard input ends. Reports every gap between acknowledgements,
 * and the latencies of each window.
 */
export async function runFlow(args: Args, clients: SdkClients): Promise<void> {
  const keys = await clients.prepareKeys(args.number('keys', 1_000));
  const [rate, gapMs] = [args.number('rate', 1_000), args.number('gap-ms', 10)];
  let window = new Latencies();
  let errors = 0;
  let lastMs = epochMs();
  const once = async (dueMs: number, index: number): Promise<void> => {
    try {
      await clients.of(index).set(keys[index % keys.length] as string, clients.value);
    } catch {
      errors += 1;
      return;
    }
    const nowMs = epochMs();
    if (nowMs - lastMs >= gapMs) emit('gap', { from: lastMs, to: nowMs });
    lastMs = nowMs;
    window.add(performance.now() - dueMs);
  };
  setInterval(
    () => {
      const [full, failed] = [window, errors];
      [window, errors] = [new Latencies(), 0];
      emit('window', { ...summaryOf(full), errors: failed, at: epochMs() });
    },
    args.number('window-ms', 1_000),
  );
  emit('ready');
  const fromMs = performance.now();
  for (let number = 0; ;) {
    const due = Math.floor(((performance.now() - fromMs) / 1_000) * rate);
    for (; number <= due; number += 1) void once(fromMs + (number / rate) * 1_000, number);
    await delay(1);
  }
}
