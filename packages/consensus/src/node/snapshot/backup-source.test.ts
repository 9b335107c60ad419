import { expect, it, vi } from 'vitest';
import type { Block } from '../../core/block.ts';
import { ZXID_ZERO } from '../../core/zxid.ts';
import { copySourceOf } from './backup-source.ts';

const blocks = [1, 2, 3].map((firstCounter) => ({ epoch: 1, firstCounter, count: 1 }) as Block);
const sourceWith = (kind: 'gone' | 'blocks') =>
  copySourceOf(
    { memoryStart: { epoch: 1, counter: 1 }, blocksAfter: () => ({ kind, blocks }) },
    { read: () => Promise.resolve({ kind: 'blocks', blocks }), openSnapshot: vi.fn() },
    { takeNow: vi.fn(), openUnsaved: vi.fn() },
    { pay: vi.fn() },
  );

it('the backup source returns no uncommitted block', async () => {
  expect(await sourceWith('blocks').read(ZXID_ZERO, { epoch: 1, counter: 2 }, 1_000)).toEqual(blocks.slice(0, 2));
});

it('the backup source returns no block from disk that is about to be truncated', async () => {
  expect(await sourceWith('gone').read(ZXID_ZERO, { epoch: 2, counter: 5 }, 1_000)).toEqual(blocks.slice(0, 1));
});

it('the backup source tells an empty range from one that the log does not cover', async () => {
  const zxid = { epoch: 1, counter: 0 };
  expect(await sourceWith('blocks').read(zxid, zxid, 1_000)).toEqual([]);
  expect(await sourceWith('gone').read(ZXID_ZERO, zxid, 1_000)).toBeUndefined();
});

it('the backup source returns no block that is truncated while it is read from disk', async () => {
  const core = { memoryStart: { epoch: 1, counter: 1 }, blocksAfter: () => ({ kind: 'gone' }) as const };
  const logStore = { read: () => Promise.resolve({ kind: 'blocks', blocks } as const), openSnapshot: vi.fn() };
  const applied = { epoch: 2, counter: 5 };
  const reading = copySourceOf(core, logStore, { takeNow: vi.fn(), openUnsaved: vi.fn() }, { pay: vi.fn() }).read(
    ZXID_ZERO,
    applied,
    1_000,
  );
  core.memoryStart = applied;
  expect(await reading).toEqual(blocks.slice(0, 1));
});
