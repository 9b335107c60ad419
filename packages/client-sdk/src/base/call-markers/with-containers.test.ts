import { expect, it } from 'vitest';
import { startScripted, track } from '../../testing/scripted-cluster.ts';
import { advance, failed } from '../../testing/scripted-stream.ts';
import type { CreateOptions } from '../api/call-options.ts';
import { WITH_CONTAINERS } from './with-containers.ts';

it('is a plain create unless the latest welcome offers more', async () => {
  const { cluster, client } = startScripted({ stream: false });
  const sent = async (options: CreateOptions): Promise<string[]> => {
    track(client.create('/a/b', null, options));
    await advance();
    const { received } = cluster.stream;
    await cluster.reply(failed('NODE_EXISTS'));
    await cluster.cut();
    return received;
  };
  expect(await sent(WITH_CONTAINERS)).toEqual(['create /a/b']);
  // The welcome of a request applies to the next one.
  cluster.supportsCreateWithContainers = true;
  expect(await sent({ parents: true })).toEqual(['createWithParents /a/b']);
  expect(await sent({})).toEqual(['create /a/b']);
  cluster.supportsCreateWithContainers = false;
  expect(await sent(WITH_CONTAINERS)).toEqual(['createWithParents /a/b']);
  expect(await sent(WITH_CONTAINERS)).toEqual(['create /a/b']);
});
