import { expect, it } from 'vitest';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/empty-handshake-hooks.js';
import type { ServerInfo } from './find-mismatch.js';
import { RestoredCluster } from './restored-cluster.js';

const empty: ServerInfo = { ...EMPTY_HANDSHAKE_HOOKS.localInfo(2, false), id: 4, logRecovered: true };
const restored = { ...empty, id: 1, empty: false, history: 'aa', committed: { epoch: 65_537, counter: 1 } };
const old = { ...restored, id: 3, history: 'bb', currentEpoch: 65_537 };

function newStore() {
  const notes = new Map<string, string>();
  const note = async (changes: Readonly<Record<string, string | undefined>>): Promise<void> => {
    await Promise.resolve();
    for (const [name, text = ''] of Object.entries(changes)) notes.set(name, text);
  };
  return { notes, note };
}

it('has no link before its choice is on disk, and keeps to it after a restart', async () => {
  const store = newStore();
  const first = new RestoredCluster(2, store);
  expect([first.onFound(old), first.refuse(old)]).toEqual([false, undefined]);
  expect([first.onFound(restored), first.refuse(restored)?.code]).toEqual([true, 'WAITS_FOR_DATA']);
  await expect.poll(() => first.refuse(restored)).toBeUndefined();
  const second = new RestoredCluster(2, store);
  second.recall();
  const codes = [restored, old, empty, { ...empty, history: 'aa' }].map((theirs) => second.refuse(theirs)?.code);
  expect(codes).toEqual([undefined, 'OTHER_HISTORY', 'WAITS_FOR_DATA', 'WAITS_FOR_DATA']);
});

it('goes over to a second restore of the same server, and to none of another', () => {
  const choice = new RestoredCluster(2, newStore());
  choice.onFound(restored);
  choice.onFound({ ...restored, id: 3, history: 'cc' });
  expect(choice.reason).toContain('cluster UUID aa');
  choice.onFound({ ...restored, history: 'dd' });
  expect(choice.reason).toContain('cluster UUID dd');
});
