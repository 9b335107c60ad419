import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { createClientOver } from '../../client/create-client-over.ts';
import { StreamServer } from '../../testing/fake-stream-server.ts';
import type { Caller } from '../caller.ts';

it('settles a call that waited for the stream before a later one with the same reply message', async () => {
  const server = new StreamServer();
  await using client = createClientOver(server.open, { endpoints: ['127.0.0.1:1'], discover: false });
  const { pipeline } = (client as unknown as { caller: Caller }).caller;
  const settled: string[] = [];
  const remove = (path: string) => client.delete(path).then(() => settled.push(path));
  const first = remove('/first');
  while (!pipeline.isOpen) await setImmediate();
  await Promise.all([first, remove('/second')]);
  expect(settled).toEqual(['/first', '/second']);
});
