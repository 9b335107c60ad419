import { joinOperations, type Block, type LogRead } from '@zkl/consensus';
import { encodeCommand } from '@zkl/wire';
import { expect, it } from 'vitest';
import { startsWithUuid } from './compose-levels.js';

const blockOf = (payload: Uint8Array): LogRead => ({
  kind: 'blocks',
  blocks: [{ epoch: 1, firstCounter: 1, count: 1, payload } as Block],
});
const writeOf = (command: Uint8Array): LogRead => blockOf(joinOperations([command], command.byteLength));
const EPOCH_START = blockOf(new Uint8Array(0));
const UUID = writeOf(encodeCommand({ kind: 'nameHistory', id: new Uint8Array(16) }));
const OTHER_WRITE = writeOf(encodeCommand({ kind: 'reap', nodes: [] }));

it.each<[string, LogRead[], boolean | undefined]>([
  ['that starts with the UUID', [EPOCH_START, UUID], true],
  ['that starts with another write', [EPOCH_START, OTHER_WRITE, UUID], false],
  ['whose start is purged', [{ kind: 'gone' }], false],
  ['that is still empty', [], undefined],
  ['that has no write on disk yet', [EPOCH_START], undefined],
])('tells whether the cluster is new from a log %s', async (_, reads, isNew) => {
  const read = async (): Promise<LogRead> => reads.shift() ?? { kind: 'blocks', blocks: [] };
  expect(await startsWithUuid({ read })).toBe(isNew);
});
