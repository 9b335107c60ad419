import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { endOfLog, findInLog, flipBit, tearAt } from './faults/data-folder.ts';
import { countEvents } from './faults/server-events.ts';
import { startTrialCluster, type TrialCluster } from './faults/trial-cluster.ts';
import { Trial } from './faults/trial.ts';

describe('disk faults on one of three servers', () => {
  let servers: TrialCluster;
  let failed = false;

  beforeAll(async () => {
    servers = await startTrialCluster({ size: 3 });
  });
  afterEach(({ task }) => {
    failed ||= task.result?.state === 'fail';
  });
  afterAll(() => servers.end({ keep: failed }));

  const follower = async (): Promise<number> => {
    const { id } = await servers.cluster.leader();
    return servers.cluster.members.find((member) => member.id !== id)?.id ?? 0;
  };

  test.each([1, 20, 200])(
    'a server that lost the last %i bytes of its log starts, and gets them back from the leader',
    async (bytes) => {
      await using trial = await Trial.start(servers, `torn-${bytes}`);
      await trial.acknowledgedWrites(30);
      const id = await follower();
      await servers.cluster.kill(id);
      const { path, offset } = await endOfLog(servers.cluster.member(id).dataFolder);
      await tearAt({ path, offset: offset - bytes });
      await servers.cluster.restart(id);
      await trial.acknowledgedWrites(30);
      await trial.conclude();
      expect(trial.unserved()).toEqual([]);
    },
  );

  test("a flipped bit in a server's log is detected, never served, and repaired from its peers", async () => {
    await using trial = await Trial.start(servers, 'flipped');
    await trial.acknowledgedWrites(50);
    const marker = 'the bytes in which a bit flips';
    const caller = trial.workload.addCaller({ timeoutMs: 10_000 });
    await caller.create('/flipped/marked', { value: marker });
    await trial.acknowledgedWrites(100);
    const id = await follower();
    const { dataFolder, logFile } = servers.cluster.member(id);
    // An earlier test may have damaged the same server's log.
    const damagesBefore = await countEvents(logFile, 'log_damaged');
    await servers.cluster.kill(id);
    const [zxidNumber] = await findInLog(dataFolder, marker);
    if (zxidNumber === undefined) throw new Error('the log does not hold what was written');
    await flipBit(zxidNumber);

    await servers.cluster.spawn([id]);
    await servers.cluster.serving([id]);
    expect(await countEvents(logFile, 'log_damaged')).toBe(damagesBefore + 1);
    await trial.acknowledgedWrites(50);
    await trial.conclude();
    expect((await caller.client.get('/flipped/marked', { consistency: 'local' })).text()).toBe(marker);

    // The repair is on disk too, so the next start finds no damage.
    await servers.cluster.kill(id);
    await servers.cluster.restart(id);
    expect(await countEvents(logFile, 'log_damaged')).toBe(damagesBefore + 1);
  });
});
