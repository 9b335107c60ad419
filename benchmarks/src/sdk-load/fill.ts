import type { SdkClients } from './clients.ts';
import { folderOf, keyOf, emit, type Args } from './protocol.ts';

/** Makes `count` writes: creates of new znodes (op=create), or sets of existing ones (op=set). */
export async function runFill(args: Args, clients: SdkClients): Promise<void> {
  const count = args.number('count', 1_000);
  const inFlight = args.number('in-flight', 256);
  const perFolder = args.number('per-folder', 1_000);
  const fromMs = performance.now();
  emit('start');
  if (args.text('op', 'create') === 'set') {
    const keys = await clients.prepareKeys(args.number('keys', 1_000));
    await parallel(inFlight, count, (i) => clients.of(i).set(keys[i % keys.length] as string, clients.value));
  } else {
    await parallel(inFlight, Math.ceil(count / perFolder), (i) => clients.of(i).create(folderOf(i)));
    const pathOf = (i: number): string => `${folderOf(Math.floor(i / perFolder))}${keyOf(i % perFolder).slice(6)}`;
    await parallel(inFlight, count, (i) => clients.of(i).create(pathOf(i), clients.value));
  }
  emit('end', { ops: count, ms: performance.now() - fromMs });
}

async function parallel(workers: number, count: number, run: (index: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await run(next++);
  };
  await Promise.all(Array.from({ length: workers }, worker));
}
