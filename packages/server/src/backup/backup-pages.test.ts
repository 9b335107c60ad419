import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import type { CopySource } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { resolveOptions } from '../options/resolve-options.ts';
import { creation, TestLog, uuidOf } from '../testing/test-backups.ts';
import { framesOf } from '../testing/test-backup-frames.ts';
import { decodeBackup } from './backup-file.ts';
import { backupPages, type BackupOrigin } from './backup-pages.ts';

const LOG = new TestLog(1)
  .add([creation('/large', 'abcdefg'.repeat(90_000))])
  .add()
  .add();
const historyId = new Uint8Array(16).fill(0xaa);
const parentId = new Uint8Array(16).fill(0xbb);

/** A server that has applied three blocks, and applies the fourth while it takes a snapshot. */
function serverWith(snapshotAt: number, more: Partial<CopySource> = {}) {
  const state = LOG.stateAt(3);
  state.recall({ historyId, parentId, plan: state.rules.plan });
  const counts = { openSnapshots: 0, pacedBytes: 0 };
  const copySource: CopySource = {
    takeSnapshot: async (onCut) => {
      await setImmediate(onCut());
      state.apply(LOG.blocks[3]!);
    },
    openSnapshot: async () => {
      if (snapshotAt === 0) return undefined;
      counts.openSnapshots += 1;
      const chunks = Readable.from(Array.from(LOG.stateAt(snapshotAt).snapshot(), (chunk) => chunk.slice()));
      const close = () => setImmediate().then(() => void (counts.openSnapshots -= 1));
      return setImmediate({ zxid: LOG.zxidAt(snapshotAt), chunks, close, sizeBytes: 0, memberList: undefined });
    },
    openUnsavedSnapshot: () => Promise.resolve(undefined),
    read: ({ counter }) => Promise.resolve(LOG.blocks.slice(counter, counter + 1)),
    pace: (bytes) => setImmediate().then(() => void (counts.pacedBytes += bytes)),
    ...more,
  };
  const membership = { committedList: { members: [] } } as unknown as BackupOrigin['membership'];
  const origin = { options: resolveOptions({}), membership, state, node: { copySource } };
  async function download(isFresh: boolean): Promise<Buffer> {
    let bytes = Buffer.alloc(0);
    for await (const { data, end } of backupPages(origin, isFresh)) {
      expect(counts.pacedBytes).toBe(bytes.length);
      bytes = Buffer.concat([bytes, data]);
      if (end !== undefined) expect(end.sha256).toEqual(createHash('sha256').update(bytes).digest());
    }
    return bytes;
  }
  return { counts, download };
}

it.each([
  ['only a log', false, 0, 3],
  ['a snapshot and a log', false, 2, 3],
  ['a new snapshot', true, 3, 3],
  ['no space for a new snapshot', true, 1, 4],
])('sends a complete backup at a limited rate from a server with %s', async (_, isFresh, snapshotAt, length) => {
  const { counts, download } = serverWith(snapshotAt);
  const { head, state } = await decodeBackup(framesOf(await download(isFresh)));
  expect(head).toMatchObject({ zxid: LOG.zxidAt(length), history: uuidOf('a'), parentHistory: uuidOf('b') });
  expect(state.rules).toMatchObject({ historyId, parentId });
  expect([state.znodeCount, counts.openSnapshots]).toEqual([length + 1, 0]);
});

it.each([
  ['being replaced', 4, {}],
  ['purged', 1, { read: () => Promise.resolve(undefined) }],
])('fails and closes its snapshot if the data is %s', async (reason, snapshotAt, more) => {
  const { counts, download } = serverWith(snapshotAt, more);
  await expect(download(false)).rejects.toThrow(reason);
  expect(counts.openSnapshots).toBe(0);
});
