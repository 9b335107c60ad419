import { ZXID_ZERO, type RecoveredLog, type Zxid } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { replayTargetOf } from './replay-target.ts';

const at = (counter: number): Zxid => ({ epoch: 1, counter });
const NEVER_SYNCED = { acceptedEpoch: 1, currentEpoch: 0 };
const LOG: RecoveredLog = {
  hardState: { acceptedEpoch: 1, currentEpoch: 1 },
  firstZxid: ZXID_ZERO,
  committedZxid: at(8),
  lastZxid: at(9),
  snapshotZxid: undefined,
  damage: undefined,
};

it.each<[string, Partial<RecoveredLog>, Zxid | undefined]>([
  ['a restart', {}, at(8)],
  ['a restart of an empty cluster', { committedZxid: ZXID_ZERO }, ZXID_ZERO],
  ['an interrupted first synchronization', { hardState: NEVER_SYNCED }, undefined],
  ['a restore', { hardState: NEVER_SYNCED, snapshotZxid: at(9) }, at(9)],
  ['damage to a later block', { damage: 'checksum', lastZxid: at(3) }, at(3)],
  ['damage to the first block', { damage: 'checksum', lastZxid: ZXID_ZERO }, undefined],
])("finds the end of a server's own data after %s", (_, change, end) => {
  expect(replayTargetOf({ ...LOG, ...change })).toEqual(end);
});
