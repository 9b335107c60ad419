import { FileLogStore, MemoryDisk } from '@zkl/log-store';
import { expect, it } from 'vitest';
import { Witness } from './independent-state-flag.ts';

const WITH_SNAPSHOT = { snapshotZxid: { epoch: 1, counter: 9 } };

it('is a witness across restarts from an empty start or a confirmation until the next copy', async () => {
  const store = new FileLogStore({ folder: 'data', disk: new MemoryDisk().attach() });
  await store.open();
  const afterRestart = async (): Promise<boolean | undefined> => {
    // Writes of the metadata are ordered, so this waits for the earlier ones.
    await store.note({});
    const restarted = new Witness(store);
    restarted.recall(WITH_SNAPSHOT);
    return restarted.isWitness;
  };
  // The origin of a snapshot that another release stored is unknown.
  expect(await afterRestart()).toBeUndefined();
  const witness = new Witness(store);
  witness.recall({ snapshotZxid: undefined });
  expect([witness.isWitness, await afterRestart()]).toEqual([true, true]);
  await witness.revoke();
  expect([witness.isWitness, await afterRestart()]).toEqual([false, false]);
  witness.confirm();
  expect([witness.isWitness, await afterRestart()]).toEqual([true, true]);
  await store.close();
});
