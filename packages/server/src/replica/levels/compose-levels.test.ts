import { joinOperations, type Block, type LogRead } from '@zkl/consensus';
import { encodeCommand } from '@zkl/wire';
import { expect, it } from 'vitest';
import { newClusterUuid } from '../identity/ids.js';
import { bootstrapLevelOf } from './compose-levels.js';

const blockOf = (payload: Uint8Array): LogRead => ({
  kind: 'blocks',
  blocks: [{ epoch: 1, firstCounter: 1, count: 1, payload } as Block],
});
const writeOf = (command: Uint8Array): LogRead => blockOf(joinOperations([command], command.byteLength));
const EPOCH_START = blockOf(new Uint8Array(0));
const UUID = writeOf(encodeCommand({ kind: 'nameHistory', id: new Uint8Array(16) }));
const OTHER_WRITE = writeOf(encodeCommand({ kind: 'reap', nodes: [] }));

it.each<[string, LogRead[], number | undefined]>([
  ['that starts with the UUID', [EPOCH_START, UUID], 2],
  ['that starts with another write', [EPOCH_START, OTHER_WRITE, UUID], 0],
  ['whose start is purged', [{ kind: 'gone' }], 0],
  ['that is still empty', [], undefined],
  ['that has no write on disk yet', [EPOCH_START], undefined],
])('finds the bootstrap level of an older release in a log %s', async (_, reads, level) => {
  const read = async (): Promise<LogRead> => reads.shift() ?? { kind: 'blocks', blocks: [] };
  expect(await bootstrapLevelOf(new Uint8Array(16), { read })).toBe(level);
});

it('finds the bootstrap level of this release in the UUID, after the log is purged', async () => {
  expect(await bootstrapLevelOf(newClusterUuid(3), { read: async () => ({ kind: 'gone' }) })).toBe(3);
});
