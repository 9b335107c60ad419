import { createClient } from '@zkl/client-sdk';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { startLateWriter } from '../support/late-write.js';
import { expectRollingUpgrade, startOnFormat } from './expect-rolling-upgrade.js';
import { BuiltRelease } from './programs.js';
import { startRelease } from './release-servers.js';
import {
  isInHistory,
  PREVIOUS_RELEASE,
  RELEASE_0_1,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
  RELEASE_0_10,
  RELEASE_0_11,
  RELEASE_0_12,
  type Release,
} from './release-source.js';

const RELEASES = [
  RELEASE_0_1,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  RELEASE_0_9,
  RELEASE_0_10,
  RELEASE_0_11,
  RELEASE_0_12,
];

async function build(release: Release): Promise<BuiltRelease> {
  const built = await BuiltRelease.build(release);
  onTestFinished(() => built.remove());
  return built;
}

describe.skipIf(!isInHistory(RELEASE_0_1.commit))('earlier releases', () => {
  // `upgrade.test.ts` has the previous release.
  it.each(RELEASES.filter((release) => release !== PREVIOUS_RELEASE))(
    'in a rolling upgrade from release $name and a rollback, no call of its clients or of current ones fails',
    async (release) => expectRollingUpgrade(await build(release)),
  );

  it.each(RELEASES)('servers of release $name refuse a write that was given up, after the next', async (release) => {
    await using cleanup = new Cleanup();
    const { endpoints } = await startRelease(cleanup, (await build(release)).server);
    const other = cleanup.use(createClient({ endpoints }));
    await other.create('/value');
    for (const endpoint of endpoints) {
      const { client, giveUp, deliver } = await startLateWriter(cleanup, endpoint);
      await giveUp(client, '/value');
      await client.set('/value', endpoint);
      await deliver();
      expect((await other.get('/value')).text()).toBe(endpoint);
    }
  });

  it('a server of release 0.1 refuses a data directory of a later format, and says why', async () => {
    const { status, output } = await startOnFormat(await build(RELEASE_0_1), 2);
    expect(output).toContain('format 2, and this version reads format 1');
    expect(status).toBe(2);
  });
});
