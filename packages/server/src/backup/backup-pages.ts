import { createHash } from 'node:crypto';
import { compareZxid, endOf, sameZxid, ZXID_ZERO, type Block, type CopySource, type Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { ServerOptions } from '../options/resolve-options.ts';
import { VERSION } from '../base/version.ts';
import type { Membership } from '../replica/membership.ts';
import { encodeBackup } from './backup-file.ts';
import type { BackupHead } from './headers.ts';

/** Producing a page of this size blocks the event loop for well under a millisecond. */
const PAGE_BYTES = 256 * 1024;

/** The parts of a server that a backup reads. */
export interface BackupOrigin {
  readonly options: ServerOptions;
  readonly membership: Membership;
  readonly state: ZnodeStateMachine;
  readonly node: { readonly copySource: CopySource };
  /** Whether the data directory has lost its files. */
  readonly isDirectoryLost?: (() => Promise<boolean>) | undefined;
}

/** One chunk of a backup file. `data` is valid only until the next page is requested. */
export interface Page {
  readonly data: Uint8Array;
  /** Set on the last page. */
  readonly end?: { readonly head: BackupHead; readonly sha256: Uint8Array };
}

/**
 * Streams a backup of everything that this server has applied: its newest snapshot, if any, and the
 * log blocks after it. The backup is thus up to date without writing to the server's disk, which
 * may be full. With `isFresh`, a new snapshot is taken first. A server that has lost its data
 * directory streams a snapshot from memory instead.
 */
export async function* backupPages(origin: BackupOrigin, isFresh: boolean): AsyncGenerator<Page, void> {
  const source = origin.node.copySource;
  let atCut: BackupHead | undefined;
  const onCut = (): void => void (atCut = headOf(origin, origin.state.appliedZxid));
  const isFromMemory = (await origin.isDirectoryLost?.()) === true;
  if (isFresh && !isFromMemory) await source.takeSnapshot(onCut);
  const snapshot = await (isFromMemory ? source.openUnsavedSnapshot(onCut) : source.openSnapshot());
  try {
    const snapshotZxid = snapshot?.zxid ?? ZXID_ZERO;
    const head = atCut !== undefined && sameZxid(atCut.zxid, snapshotZxid) ? atCut : headOf(origin, snapshotZxid);
    if (compareZxid(snapshotZxid, head.zxid) > 0 || (isFromMemory && snapshot === undefined))
      throw new Error("this server's data is being replaced by a snapshot from the leader");
    const hash = createHash('sha256');
    const content = { head, snapshot: snapshot?.chunks ?? [], blocks: blocksOf(source, head) };
    const data = new Uint8Array(PAGE_BYTES);
    let filled = 0;
    for await (let piece of encodeBackup(content, hash)) {
      while (filled + piece.byteLength > PAGE_BYTES) {
        data.set(piece.subarray(0, PAGE_BYTES - filled), filled);
        piece = piece.subarray(PAGE_BYTES - filled);
        filled = 0;
        yield { data };
        await source.pace(PAGE_BYTES);
      }
      data.set(piece, filled);
      filled += piece.byteLength;
    }
    yield { data: data.subarray(0, filled), end: { head, sha256: hash.digest() } };
  } finally {
    await snapshot?.close();
  }
}

async function* blocksOf(source: CopySource, { snapshotZxid, zxid }: BackupHead): AsyncGenerator<readonly Block[]> {
  for (let after = snapshotZxid; !sameZxid(after, zxid);) {
    const blocks = await source.read(after, zxid, PAGE_BYTES);
    if (blocks === undefined)
      throw new Error('the log was purged before the backup could read it; a backup from a fresh snapshot avoids this');
    yield blocks;
    after = endOf(blocks.at(-1)!);
  }
}

function headOf({ options, membership, state }: BackupOrigin, snapshotZxid: Zxid): BackupHead {
  const { level, plan, limits, historyId, parentId } = state.rules;
  return {
    release: VERSION,
    level,
    plan,
    clusterId: options.clusterId,
    history: historyId && Buffer.from(historyId).toString('hex'),
    parentHistory: parentId && Buffer.from(parentId).toString('hex'),
    serverId: options.serverId,
    members: membership.committedList.members.map(({ id, address }) => ({ id, address })),
    memberList: membership.committed,
    firstLimits: state.firstLimits,
    limits,
    maxSessionTimeoutMs: options.timing.maxSessionTimeoutMs,
    snapshotZxid,
    zxid: state.appliedZxid,
    timeMs: state.lastWriteMs,
    savedAtMs: Date.now(),
    digest: state.digest,
    znodes: state.znodeCount,
  };
}
