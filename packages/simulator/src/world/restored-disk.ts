import { encodeSnapshotPrefix, type MemberList, type ServerId } from '@zkl/consensus';
import { FileLogStore, MemoryDisk, type RestoredData } from '@zkl/log-store';
import { bootstrapRestoredData, resolveOptions } from '@zkl/server/testing';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Random } from '@zkl/testing/virtual-time';
import type { WorldSettings } from './settings.ts';
import { sharedOptions } from './common-server-options.ts';

interface Restore {
  readonly serverId: ServerId;
  /** The state to restore. The restore applies its first block to it. */
  readonly state: ZnodeStateMachine;
  readonly epoch: number;
  readonly settings: WorldSettings;
  readonly random: Random;
}

/** Writes the data directory that the command `restore` writes for one of the initial members. */
export async function restoredDisk(
  restore: Restore,
): Promise<{ readonly disk: MemoryDisk; readonly memberList: MemberList | undefined }> {
  const { serverId, state, epoch, settings, random } = restore;
  const { servers, segmentBytes } = settings;
  const history = Array.from({ length: 32 }, () => random.below(16).toString(16)).join('');
  const options = resolveOptions({
    serverId,
    peerSecret: 'x'.repeat(32),
    requirePolicy: false,
    ...sharedOptions(servers, undefined),
  });
  const data = bootstrapRestoredData(state, { history, parent: undefined, epoch }, options);
  const disk = new MemoryDisk();
  const store = new FileLogStore({
    folder: 'data',
    disk: disk.attach(),
    segmentBytes,
    random: () => random.below(2 ** 32),
  });
  await store.open();
  await store.installSnapshot(data.zxid, snapshotOf(data));
  await store.note(data.notes);
  await store.write({ blocks: [], hardState: data.hardState });
  await store.raiseFormat(data.format);
  await store.close();
  return { disk, memberList: data.memberList?.list };
}

/** The bytes of a snapshot: its member list, if it has one, and then the state. */
export async function* snapshotOf({
  memberList,
  chunks,
}: Pick<RestoredData, 'memberList' | 'chunks'>): AsyncIterable<Uint8Array> {
  if (memberList !== undefined) yield encodeSnapshotPrefix(memberList);
  for (const chunk of chunks) yield await Promise.resolve(chunk);
}
