import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeSnapshotPrefix, endOf, formatZxid, type Block, type LoggedMemberList } from '@zkl/consensus';
import { BlockMaker, pattern, sampleMemberList } from '@zkl/consensus/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openDataFolder } from './data-directory.ts';
import { snapshotName } from './base/format.ts';
import { writeIdentity } from './directory/identity.ts';
import { inspectFolder } from './inspect.ts';
import { MemoryDisk } from './disk/memory-disk.ts';
import { recordOf } from './log/record.ts';
import { RestoreTarget } from './restore-target.ts';
import { readStoppedFolder } from './directory/read-offline-data.ts';
import { DIRECTORY, storeOn } from './testing/test-store.ts';

const IDENTITY = { clusterId: 'orders', serverId: 1 };

function loggedIn(block: Block): LoggedMemberList {
  return { zxid: endOf(block), list: block.members! };
}

async function* streamOf(...chunks: Uint8Array[]): AsyncIterable<Uint8Array> {
  for (const chunk of chunks) yield await Promise.resolve(chunk);
}

/**
 * Opens the store, and checks that the offline readers report the same member lists as recovery.
 */
async function recover(device: MemoryDisk) {
  const stopped = await readStoppedFolder(DIRECTORY, device.attach());
  const inspected = await inspectFolder(DIRECTORY, { disk: device.attach() });
  const store = storeOn(device);
  const recovered = await store.open();
  await store.close();
  expect(stopped.memberLists).toEqual(recovered.memberLists ?? []);
  expect(inspected.memberLists).toEqual(recovered.memberLists);
  return { ...recovered, format: store.format };
}

function flipBitIn(device: MemoryDisk, block: Block): void {
  const record = recordOf(block);
  for (const path of device.files) {
    const at = Buffer.from(device.contents(path)).indexOf(record);
    if (at >= 0) return device.flipBit(path, at + record.byteLength - 1, 0);
  }
  throw new Error('the block is in no file');
}

describe('the recovered member lists', () => {
  it.each(['block', 'snapshot'])(
    'match the log after a crash at any step, if the first list is in a %s',
    { tags: 'slow' },
    async (first) => {
      const crashes: MemoryDisk[] = [];
      let isRecording = false;
      const device: MemoryDisk = new MemoryDisk({
        fault: () => void (isRecording && crashes.push(device.fork({}))),
      });
      const store = storeOn(device);
      await store.open();
      await writeIdentity(device.attach(), DIRECTORY, IDENTITY);
      await store.close();
      const running = storeOn(device);
      await running.open();
      isRecording = true;

      const maker = new BlockMaker();
      /** The list in effect at each zxid at which the log can end. */
      const inEffect = new Map<string, LoggedMemberList | undefined>();
      const now = (): LoggedMemberList | undefined => inEffect.get(formatZxid(maker.last));
      const next = (size?: number, epoch?: number): Block => {
        const before = now();
        const block =
          size === undefined
            ? maker.next({ payloadBytes: 1_500, ...(epoch && { epoch }) })
            : maker.nextMembers(sampleMemberList(size));
        inEffect.set(formatZxid(maker.last), size === undefined ? before : loggedIn(block));
        return block;
      };
      const save = () => running.saveSnapshot(maker.last, [encodeSnapshotPrefix(now()!), pattern(100, 1)]);
      const install = async (epoch: number): Promise<void> => {
        maker.goOnFrom({ epoch, counter: 9 });
        inEffect.set(formatZxid(maker.last), { zxid: { epoch, counter: 2 }, list: sampleMemberList(epoch) });
        await running.installSnapshot(maker.last, streamOf(encodeSnapshotPrefix(now()!), pattern(100, 2)));
      };
      await running.write({ blocks: [next()] });
      expect(running.format).toBe(1);
      if (first === 'snapshot') await install(2);
      await running.write({ blocks: [next(3), next()] });
      await save();
      const shared = maker.last;
      await running.write({ blocks: [next(4)] });
      maker.goOnFrom(shared);
      await running.write({ truncateTo: shared, blocks: [next(undefined, 5), next(), next()] });
      await save();
      await running.write({ blocks: [next(), next(), next()] });
      await save();
      expect(await running.read(shared, 1)).toEqual({ kind: 'gone' });
      await running.write({ blocks: [next(5)] });
      await install(6);
      await running.close();

      expect(crashes.length).toBeGreaterThan(50);
      for (const [at, crashed] of crashes.entries()) {
        let draws = at;
        crashed.crash(() => (++draws * 0.618) % 1);
        const { lastZxid, memberLists, damage, format } = await recover(crashed);
        expect([memberLists?.at(-1), damage], `crash ${at}`).toEqual([inEffect.get(formatZxid(lastZxid)), undefined]);
        // Release 0.2 must refuse every directory that has a list.
        if (memberLists !== undefined) expect(format, `crash ${at}`).toBe(4);
      }
    },
  );

  it('end with the last intact block of a damaged write', async () => {
    const device = new MemoryDisk();
    const store = storeOn(device);
    await store.open();
    const maker = new BlockMaker();
    const blocks = [3, 4, 5].map((size) => maker.nextMembers(sampleMemberList(size)));
    await store.write({ blocks: blocks.slice(0, 1) });
    await store.write({ blocks: blocks.slice(1) });
    await store.close();
    flipBitIn(device, blocks[2]!);
    const { damage, memberLists } = await recover(device);
    expect(damage).toBeDefined();
    expect(memberLists).toEqual(blocks.slice(0, 2).map(loggedIn));
  });

  it('come from the older snapshot if the newest is damaged, and are absent if both are', async () => {
    const device = new MemoryDisk();
    const store = storeOn(device);
    await store.open();
    const maker = new BlockMaker();
    const listed = maker.nextMembers(sampleMemberList(3));
    await store.write({ blocks: [listed] });
    const paths: string[] = [];
    for (let round = 0; round < 2; round++) {
      for (const block of maker.several(4, { payloadBytes: 1_500 })) await store.write({ blocks: [block] });
      await store.saveSnapshot(maker.last, [encodeSnapshotPrefix(loggedIn(listed)), pattern(100, round)]);
      paths.unshift(`${DIRECTORY}/${snapshotName(maker.last)}`);
    }
    const latest = maker.nextMembers(sampleMemberList(4));
    await store.write({ blocks: [latest] });
    await store.close();
    device.flipBit(paths[0]!, 100, 0);
    expect(await recover(device)).toMatchObject({ damage: undefined, memberLists: [listed, latest].map(loggedIn) });
    device.flipBit(paths[1]!, 100, 0);
    // The log is set aside, because no snapshot reaches it.
    expect(await recover(device)).toMatchObject({ damage: expect.any(String) as string, memberLists: undefined });
  });

  it('in a snapshot are validated before it is installed', async () => {
    const store = storeOn(new MemoryDisk());
    await store.open();
    const prefix = encodeSnapshotPrefix({ zxid: { epoch: 1, counter: 1 }, list: sampleMemberList(3) });
    const installing = store.installSnapshot({ epoch: 1, counter: 1 }, streamOf(prefix.subarray(0, -1)));
    await expect(installing).rejects.toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
    expect([await store.openSnapshot(), store.format]).toEqual([undefined, 1]);
    await store.close();
  });

  it('are written by a restore, in a directory that release 0.2 refuses', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'zkl-members-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const memberList = { zxid: { epoch: 7, counter: 0 }, list: sampleMemberList(3) };
    const [zxid, hardState] = [
      { epoch: 7, counter: 1 },
      { acceptedEpoch: 7, currentEpoch: 7 },
    ];
    const target = await RestoreTarget.open(directory, IDENTITY);
    await target.prepare({
      zxid,
      chunks: [pattern(100, 1)],
      memberList,
      hardState,
      notes: {},
      format: 2,
      segmentBytes: 4_096,
    });
    await target.commit();
    await target.close();
    expect(await readFile(join(directory, 'meta'), 'utf8')).toContain('format 4\n');

    const { snapshots, notes } = await readStoppedFolder(directory);
    const snapshot = await snapshots[0]!.open();
    await snapshot.close();
    expect([snapshot.memberList, snapshot.sizeBytes, notes.size]).toEqual([memberList, 100, 0]);
    const store = await openDataFolder(directory, IDENTITY);
    onTestFinished(() => store.close());
    expect((await store.open()).memberLists).toEqual([memberList]);
  });
});
