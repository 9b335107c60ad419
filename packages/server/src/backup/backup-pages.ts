import { createHash } from 'node:crypto';
import { compareZxid, endOf, sameZxid, ZXID_ZERO, type Block, type CopySource, type Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { formatAddress } from '../options/members.js';
import type { ServerOptions } from '../options/resolve-options.js';
import { VERSION } from '../base/version.js';
import type { Membership } from '../replica/membership.js';
import { encodeBackup } from './backup-file.js';
import type { BackupHead } from './heads.js';

/** A page keeps the event loop for well under a millisecond. */
const PAGE_BYTES = 256 * 1024;

/** What a backup is made from. */
export interface BackupOrigin {
  readonly options: ServerOptions;
  readonly membership: Membership;
  readonly state: ZnodeStateMachine;
  readonly node: { readonly copySource: CopySource };
}

/** Bytes of a backup file. They are good until the next page is asked for. */
export interface Page {
  readonly data: Uint8Array;
  /** Set on the last page. */
  readonly end?: { readonly head: BackupHead; readonly sha256: Uint8Array };
}

/**
 * A backup of all that this server has applied: its newest snapshot, if it has one, and the blocks
 * since. So it is up to date without a write to the server's disk, which may be full.
 */
export async function* backupPages(origin: BackupOrigin, isFresh: boolean): AsyncGenerator<Page, void> {
  const source = origin.node.copySource;
  let atCut: BackupHead | undefined;
  if (isFresh) await source.takeSnapshot(() => (atCut = headOf(origin, origin.state.appliedZxid)));
  const snapshot = await source.openSnapshot();
  try {
    const snapshotZxid = snapshot?.zxid ?? ZXID_ZERO;
    const head = atCut !== undefined && sameZxid(atCut.zxid, snapshotZxid) ? atCut : headOf(origin, snapshotZxid);
    if (compareZxid(snapshotZxid, head.zxid) > 0) throw new Error('a snapshot of the leader replaces the data here');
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
    if (blocks === undefined) throw new Error('the log was purged before it was read, which a fresh backup avoids');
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
    members: [...membership.members].map(([id, address]) => ({ id, address: formatAddress(address) })),
    firstLimits: state.firstLimits,
    limits,
    maxSessionTimeoutMs: options.timing.maxSessionTimeoutMs,
    snapshotZxid,
    zxid: state.appliedZxid,
    timeMs: state.timeMs,
    savedAtMs: Date.now(),
    digest: state.digest,
    znodes: state.znodeCount,
  };
}
