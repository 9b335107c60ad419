import { createHash } from 'node:crypto';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { endOf, type Block } from '@zkl/consensus';
import { openDataFolder } from '@zkl/log-store';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { makeRandom } from '../../../packages/state-machine/src/testing/random.ts';
import type { Story } from './story.ts';
import { writeList } from './text.ts';

/** The smallest segment size, so that even a short log has several segments. */
const SEGMENT_BYTES = 4_096;

/**
 * Records a server's data directory for the scripted writes. It has truncated uncommitted blocks,
 * the story's snapshots, and the format of its feature level.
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
  let epoch = 0;
  for (const [at, traced] of story.blocks.entries()) {
    const { block } = traced;
    if (block.epoch !== epoch) {
      const before = story.blocks[at - 1]?.block;
      if (before !== undefined) {
        const lost: Block = { ...before, firstCounter: before.firstCounter + before.count, ...linkTo(before) };
        await store.write({ blocks: [{ ...lost, record: undefined }] });
        await store.write({ truncateTo: endOf(before), blocks: [] });
      }
      epoch = block.epoch;
      await store.write({ blocks: [], hardState: { acceptedEpoch: epoch, currentEpoch: epoch } });
    }
    machine.apply(block);
    const { level, historyId } = machine.rules;
    // A server prepares its directory for a level before the log raises it.
    await store.raiseFormat(level + 1);
    await store.write({ blocks: [block] });
    if (historyId !== undefined && !store.notes.has('history'))
      await store.note({ history: Buffer.from(historyId).toString('hex') });
    if (story.snapshotsAfter.has(traced)) await store.saveSnapshot(endOf(block), machine.snapshot());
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
  const head = { recovered, snapshot: hash.digest('hex'), format: store.format, notes: [...store.notes] };
  await store.close();
  rmSync(dirname(copy), { recursive: true, force: true });
  writeList(join(folder, 'content.json'), [head, ...blocks]);
}
