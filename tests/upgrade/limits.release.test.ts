import { join } from 'node:path';
import { createServer } from '@zkl/server';
import { createServerIn } from '@zkl/server/testing';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { membersOf } from '../support/ports.js';

const AS_RELEASE_0_1 = { peerVersions: { min: 1, max: 1 } };
const OTHER_LIMITS = { limits: { valueBytesMax: 2_048 } };

it('a server with different limits cannot join through a leader of an old release that does not compare limits', async () => {
  await using cleanup = new Cleanup();
  const members = await membersOf(3);
  const folder = await temporaryDirectory(cleanup);
  const optionsOf = (serverId: number) => ({
    serverId,
    members,
    dataFolder: join(folder, `${serverId}`),
    logger: false as const,
  });
  const old = await createServerIn(AS_RELEASE_0_1, optionsOf(3));
  cleanup.add(() => old.stop({ graceful: false }));
  const first = await createServer(optionsOf(1));
  cleanup.add(() => first.stop({ graceful: false }));
  await Promise.all([old.ready, first.ready]);
  const second = createServer({ ...optionsOf(2), ...OTHER_LIMITS }).then(async (server) => {
    cleanup.add(() => server.stop({ graceful: false }));
    await Promise.race([server.ready, server.failed.then((error) => Promise.reject(error))]);
  });
  await expect(second).rejects.toMatchObject({
    code: 'CONFIGURATION',
    message: expect.stringMatching(/limits\.valueBytesMax is 2048 on server 2 and 1048576 on server 1/) as string,
  });
  expect([old, first].map((server) => server.status().serving)).toEqual([true, true]);
});
