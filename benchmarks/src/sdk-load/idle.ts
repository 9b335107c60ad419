import type { SdkClients } from './clients.ts';
import { emit, type Args } from './protocol.ts';

/** Opens sessions, each on its own connection, and keeps them idle until standard input ends. */
export async function runIdle(args: Args, clients: SdkClients): Promise<void> {
  const sessions = args.number('sessions', 1_000);
  const timeoutMs = args.number('timeout-ms', 10_000);
  const kept: unknown[] = [];
  let opened = 0;
  const worker = async (): Promise<void> => {
    while (opened++ < sessions) kept.push(await clients.another().session({ timeoutMs }));
  };
  await Promise.all(Array.from({ length: 32 }, worker));
  emit('ready', { sessions: kept.length });
  await new Promise(() => undefined);
}
