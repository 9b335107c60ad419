import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { endOf, type Block } from '@zkl/consensus';
import { openDataFolder } from '@zkl/log-store';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { makeRandom } from '../../../packages/state-machine/src/testing/random.js';
import type { Story } from './story.js';
import { writeList } from './text.js';

/** The smallest segment size, so that even a short log has several segments. */
const SEGMENT_BYTES = 4_096;

/**
 * Records a server's data directory for the scripted writes. It has truncated uncommitted blocks,
 * one snapshot at the end of the first epoch, and a later one.
 */
export async function recordLog(folder: string, story: Story): Promise<void> {
  const data = join(folder, 'data');
  rmSync(data, { recursive: true, force: true });
  const random = makeRandom(1);
  const store = await openDataFolder(data, {
    clusterId: 'recorded',
    serverId: 1,
    segmentBytes: SEGMENT_BYTES,
    logRetainedBytes: 0,
    random: () => random(0x7fff_ffff),
  });
  await store.open();
  const machine = new ZnodeStateMachine();
  const blocks = story.blocks.map(({ block }) => block);
  const snapshotsAfter = [blocks.findLastIndex(({ epoch }) => epoch === 1), Math.floor(blocks.length * 0.8)];
  let epoch = 0;
  for (const [at, block] of blocks.entries()) {
    if (block.epoch !== epoch) {
      const before = blocks[at - 1];
      if (before !== undefined) {
        const lost: Block = { ...before, firstCounter: before.firstCounter + before.count, ...linkTo(before) };
        await store.write({ blocks: [{ ...lost, record: undefined }] });
        await store.write({ truncateTo: endOf(before), blocks: [] });
      }
      epoch = block.epoch;
      await store.write({ blocks: [], hardState: { acceptedEpoch: epoch, currentEpoch: epoch } });
    }
    await store.write({ blocks: [block] });
    machine.apply(block);
    if (snapshotsAfter.includes(at)) await store.saveSnapshot(endOf(block), machine.snapshot());
  }
  await store.close();
  // Inside a repository, a new data directory hides itself from git.
  rmSync(join(data, '.gitignore'), { force: true });
  await describe(folder, data);
}

function linkTo(before: Block): Pick<Block, 'prevEpoch' | 'prevCounter'> {
  const { epoch, counter } = endOf(before);
  return { prevEpoch: epoch, prevCounter: counter };
}

/** Records what the release itself reads from the data directory, as the expected result. */
async function describe(folder: string, data: string): Promise<void> {
  // Open a copy, because opening a store modifies its directory.
  const copy = join(mkdtempSync(join(tmpdir(), 'zkl-record-')), 'data');
  cpSync(data, copy, { recursive: true });
  const store = await openDataFolder(copy, { clusterId: 'recorded', serverId: 1, segmentBytes: SEGMENT_BYTES });
  const recovered = await store.open();
  const read = await store.read(recovered.firstZxid, Number.MAX_SAFE_INTEGER);
  if (read.kind !== 'blocks') throw new Error(`the log is ${read.kind}`);
  const snapshot = await store.openSnapshot();
  const hash = createHash('sha256');
  for await (const chunk of snapshot?.chunks ?? []) hash.update(chunk);
  await snapshot?.close();
  const blocks = read.blocks.map(({ record: _, payload, ...fields }) => ({
    ...fields,
    sha256: createHash('sha256').update(payload).digest('hex'),
  }));
  await store.close();
  rmSync(dirname(copy), { recursive: true, force: true });
  writeList(join(folder, 'content.json'), [{ recovered, snapshot: hash.digest('hex') }, ...blocks]);
}
